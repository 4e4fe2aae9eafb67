"""Sends Metadata to broker-1 whenever its port opens, and prints the number of brokers in the response."""

import socket
import struct
import time

METADATA_V1_WITHOUT_TOPICS = struct.pack(">ihhihi", 14, 3, 1, 1, 0, 0)

while True:
    try:
        with socket.create_connection(("broker-1", 9092)) as connection:
            connection.sendall(METADATA_V1_WITHOUT_TOPICS)
            _size, _correlation, brokers = struct.unpack(">iii", connection.recv(12, socket.MSG_WAITALL))
            print(brokers, "brokers", flush=True)
            while connection.recv(1024):
                pass
    except OSError:
        time.sleep(0.005)

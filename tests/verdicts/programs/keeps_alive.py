"""Sends requests on one connection, after these pauses. Like a pool, it first looks whether that is open."""

import select
import sys
import time
from http.client import HTTPConnection

connection = HTTPConnection("pay")
for pause in sys.argv[1:]:
    time.sleep(float(pause))
    if connection.sock and select.select([connection.sock], [], [], 0)[0]:
        connection.close()
    state = "kept" if connection.sock else "new"
    try:
        connection.request("POST", "/charges", "{}")
        connection.getresponse().read()
    except ConnectionError:
        connection.close()
        state = "stale"
    print(f"<{state}>", flush=True)

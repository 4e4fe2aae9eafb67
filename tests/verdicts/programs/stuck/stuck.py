"""Programs whose stacks are known. The argument names one."""

import asyncio
import mmap
import os
import signal
import socket
import struct
import sys
import threading
import time


def first() -> None:
    print("here")


def second() -> None:
    print("here")


def request(correlation: int) -> bytes:
    """ApiVersions, version 0."""
    return struct.pack(">ihhih", 10, 18, 0, correlation, -1)


def calls() -> None:
    """Several calls in one turn."""
    broker = socket.create_connection(("kafka", 9092))
    time.sleep(1)
    first()
    second()
    broker.sendall(request(1))
    broker.sendall(request(2))
    with open("state", "w") as file:
        os.fsync(file)
    time.sleep(1)
    os._exit(0)


async def take(queue: "asyncio.Queue[int]") -> None:
    await queue.get()


async def serve() -> None:
    await asyncio.create_task(take(asyncio.Queue()), name="taker")


def work(lock: threading.Lock) -> None:
    lock.acquire()


def waits() -> None:
    if os.fork() == 0:
        time.sleep(1e6)
    lock = threading.Lock()
    lock.acquire()
    for nth in range(3):
        threading.Thread(target=work, args=[lock], name=f"worker-{nth}").start()
    asyncio.run(serve())


def meddles() -> None:
    """Reading the name of its thread writes to shared memory and to a file."""
    shared, file = mmap.mmap(-1, 1), os.open("state", os.O_CREAT | os.O_RDWR)

    def name(_: object) -> str:
        shared[0] = 1
        try:
            os.write(file, b"x")
        except OSError:
            return "meddler"
        return "writer"

    threading.current_thread().__class__ = type("Meddler", (threading.Thread,), {"name": property(name)})
    time.sleep(3)
    print(shared[0], os.pread(file, 1, 0))


def loops() -> None:
    time.sleep(1)
    any(str(it) == "" for it in range(10**15))


def ignores() -> None:
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    signal.pause()


def falls_silent() -> None:
    socket.create_connection(("kafka", 9092)).sendall(request(1))
    threading.Event().wait()


globals()[sys.argv[1]]()

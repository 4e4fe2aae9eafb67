"""Two threads draw numbers from a counter. Each access is locked; with the argument `fixed`, so is each pair."""

import contextlib
import os
import sys
import threading
import time

lock = threading.Lock()
pair = threading.Lock() if "fixed" in sys.argv else contextlib.nullcontext()
counter = [0]
drawn: list[int] = []


def read() -> int:
    with lock:
        return counter[0]


def write(value: int) -> int:
    with lock:
        counter[0] = value
    return value


def work(delay: float) -> None:
    time.sleep(delay)
    for _ in range(150):
        time.sleep(0.01)
        os.write(1, b"draws\n")
        with pair:
            drawn.append(write(read() + 1))
        if drawn.count(drawn[-1]) > 1:
            print("Error: a number was drawn twice", flush=True)
            os._exit(1)


for delay in 0, 0.005:
    threading.Thread(target=work, args=[delay]).start()

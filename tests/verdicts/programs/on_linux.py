"""Programs whose result depends on the kernel. `python on_linux.py NAME buggy|fixed` runs one."""

import os
import sys
import time


def pool(is_fixed: bool) -> None:
    """The bug: each worker deduplicates by itself. It shows when a redelivery wakes another worker."""
    import queue
    import threading

    deliveries: queue.SimpleQueue[str] = queue.SimpleQueue()
    shared: set[str] = set()

    def charge(known: set[str]) -> None:
        for payment in iter(deliveries.get, None):
            if payment not in known:
                known.add(payment)
                charges.append(payment)

    charges: list[str] = []
    for _ in range(4):
        threading.Thread(target=charge, args=[shared if is_fixed else set()], daemon=True).start()
    time.sleep(0.1)
    for payment in "abbcddeff":
        deliveries.put(payment)
        time.sleep(0.1)
    if charges != list("abcdef"):
        sys.exit(f"FAIL charged twice: {charges}")


def load(path: str, default: str) -> str:
    if not os.path.exists(path):
        return default
    with open(path) as file:
        return file.read()


def replace(path: str, text: str) -> None:
    with open(f"{path}.next", "w") as file:
        print(text, file=file, flush=True)
        os.fsync(file)
    os.replace(f"{path}.next", path)


def checkpoint(is_fixed: bool) -> None:
    """The bug: the file is overwritten in place. A crash between `open` and `write` leaves it empty."""
    saved = load("offset", "0")
    if not saved:
        sys.exit("FAIL the checkpoint is empty")
    for offset in range(int(saved) + 1, 100):
        if is_fixed:
            replace("offset", str(offset))
        else:
            with open("offset", "w") as file:
                print(offset, file=file)
        time.sleep(0.1)


def tailer(is_fixed: bool) -> None:
    """Ships a log, and knows a rotation by the inode. The bug: it keeps its position in the new file."""
    inode, position = map(int, load("position", "0 0").split())
    while True:
        time.sleep(1)
        with open("log", "rb") as log, open("shipped", "ab") as shipped:
            current = os.fstat(log.fileno()).st_ino
            log.seek(0 if is_fixed and current != inode else position)
            if shipped.write(log.read()):
                inode, position = current, log.tell()
                replace("position", f"{inode} {position}")


if __name__ == "__main__":
    globals()[sys.argv[1]](sys.argv[2] == "fixed")

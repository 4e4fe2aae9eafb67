"""Prints the frames of all threads and asyncio tasks. It runs in a copy of a process, which can read no file."""

import gc
import posix
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from types import FrameType


def row(*fields: object) -> None:
    text = "\t".join(str(it).replace("\t", " ").replace("\n", " ") for it in fields)
    posix.write(1, text.encode(errors="replace") + b"\n")


def show(frame: "FrameType") -> None:
    code = frame.f_code
    row("frame", getattr(code, "co_qualname", code.co_name), f"{code.co_filename}:{frame.f_lineno or 0}")


def show_thread(ident: int, frame: "FrameType | None") -> None:
    frames = []
    while frame:
        frames.append(frame)
        frame = frame.f_back
    # The frames of this script, and that of its `exec`.
    own = sum(it.f_globals is globals() for it in frames)
    frames = frames[own + 1 :] if own else frames
    if frames:
        thread = getattr(sys.modules.get("threading"), "_active", {}).get(ident)
        row("thread", ident, thread.name if thread else "")
    for it in frames:
        show(it)


def show_awaiting(coroutine: object) -> None:
    for frame, inner in ("cr_frame", "cr_await"), ("gi_frame", "gi_yieldfrom"), ("ag_frame", "ag_await"):
        if getattr(coroutine, frame, None):
            show_awaiting(getattr(coroutine, inner))
            show(getattr(coroutine, frame))
    if type(coroutine).__name__ in ("async_generator_asend", "coroutine_wrapper"):
        show_awaiting(gc.get_referents(coroutine)[0])


def show_tasks() -> None:
    task = getattr(sys.modules.get("asyncio"), "Task", None)
    if task is None:
        return
    for it in gc.get_objects():
        if issubclass(type(it), task) and not it.done() and not getattr(it._coro, "cr_running", False):
            row("task", it.get_name() if hasattr(it, "get_name") else "")
            show_awaiting(it._coro)


gc.disable()
sys.setrecursionlimit(sys.getrecursionlimit() + 1000)
for stack in sys._current_frames().items():
    show_thread(*stack)
show_tasks()
row("end", "of stacks")

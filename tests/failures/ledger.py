"""Fails in the way that the first argument names. The second is an account."""

import asyncio
import atexit
import json
import sys
import traceback


def check(holds, message):
    assert holds, message


def audit(case, account):
    assert case != "twice", f"account {account} was credited twice"
    assert case != "receipt", f"account {account} has no receipt"
    check(case != "helper-a", f"{account} is overdrawn")
    check(case != "helper-b", f"{account} is closed")
    if case == "library":
        json.loads(account)


async def in_tasks(case, account):
    async def task():
        audit(case, account)

    async with asyncio.TaskGroup() as group:
        group.create_task(task())


class Producer:
    def __del__(self):
        raise RuntimeError("unclosed producer")


case, account = sys.argv[1:]
how, _, inner = case.partition(":")
if how == "wrapped":
    try:
        audit(inner, account)
    except AssertionError as error:
        raise RuntimeError("the audit failed") from error
if how == "group":
    asyncio.run(in_tasks(inner, account))
if how == "late":
    producer = Producer()
    atexit.register(print, "Unclosed", type(producer).__name__)
    raise LookupError(account)
if how == "handled":
    try:
        audit("library", account)
    except ValueError:
        traceback.print_exc()
    sys.exit("orders are lost" if inner == "a" else "orders are duplicated")
audit(case, account)
sys.exit(f"account {account} is unknown")

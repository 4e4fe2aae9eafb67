"""Orders in a collection. A write is acknowledged when it is in the journal."""

import os

from pymongo import MongoClient

collection = MongoClient(os.environ["SERVER"], journal=True, timeoutMS=5000).shop.booked


def book(order: str) -> None:
    collection.update_one({"_id": order}, {"$inc": {"attempts": 1}}, upsert=True)


def booked() -> list[str]:
    return [document["_id"] for document in collection.find()]

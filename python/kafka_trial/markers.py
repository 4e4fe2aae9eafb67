"""Adds up the `kafka` markers of a test, its classes and its module."""

from __future__ import annotations

import inspect
from collections.abc import Iterator, Mapping
from typing import Any

import pytest

from .cluster import Cluster


def arguments(test: pytest.Item) -> dict[str, Any]:
    """The arguments of `Cluster`. Where two markers set the same value, the one nearer to the test wins."""
    merged: dict[str, Any] = {}
    for marker in _farthest_first(test):
        try:
            given = inspect.signature(Cluster).bind(*marker.args, **marker.kwargs).arguments
        except TypeError as error:
            names = ", ".join(inspect.signature(Cluster).parameters)
            raise pytest.fail.Exception(f"the marker kafka: {error}; it takes {names}", pytrace=False) from None
        for key, value in given.items():
            if key == "topics" and not isinstance(value, Mapping):
                # A name alone keeps the partitions that another marker has given.
                merged[key] = dict.fromkeys([value] if isinstance(value, str) else value, 1) | merged.get(key, {})
            elif key in ("topics", "config", "set"):
                merged[key] = {**merged.get(key, {}), **(value or {})}
            elif key == "options":
                merged[key] = [*merged.get(key, []), *value]
            else:
                merged[key] = value
    return merged


def _farthest_first(test: pytest.Item) -> Iterator[pytest.Mark]:
    # A node lists the markers of a base class before its own, and those of a function before those of its parameter.
    return (it for node in test.listchain() for it in node.own_markers if it.name == "kafka")

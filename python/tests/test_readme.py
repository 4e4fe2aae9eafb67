"""The README's test passes, and fails if its record is not written."""

from pathlib import Path

import pytest


@pytest.fixture
def example():
    readme = (Path(__file__).parents[2] / "README.md").read_text(encoding="utf-8")
    names = {}
    exec(readme.split("```python\n")[1].split("```")[0], names)
    return names["test_a_leader_dies"]


def test_the_example_passes(kafka, example):
    example(kafka)


def test_the_example_fails_if_every_produce_is_rejected(kafka, example):
    kafka.next("Produce", "INVALID_RECORD", times="all")
    with pytest.raises(AssertionError):
        example(kafka)

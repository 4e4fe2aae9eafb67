"""Plays drawn sequences of calls, and reports each difference as a person wants to read it."""

import re
from collections.abc import Callable

import clusters
import draws
import sheet
import sidebyside

FOLDER = clusters.ROOT / "target" / "likeness"
SETTINGS = [
    # On a busy machine a broker may be silent for a while. It would lose its partitions, and leader epochs would grow.
    "broker.session.timeout.ms=600000",
    # The clusters start one after the other, so they would delete their empty groups at different times.
    "offsets.retention.check.interval.ms=86400000",
]


def run(seed: str, sequences: list[int], with_acls: bool, goes_on: bool, is_known: Callable[[str, str], bool]) -> int:
    """Plays these sequences of a seed. Gives the exit code."""
    asker = clusters.Asker()
    port = clusters.free_port()
    kinds: dict[str, int] = {}
    unsteady: list[str] = []
    calls = played = 0
    kafka_cluster = clusters.Kafka(asker, port, SETTINGS, secure=with_acls)
    trial_cluster = clusters.Trial(asker, clusters.free_port(port), SETTINGS, secure=with_acls)
    with kafka_cluster as kafka, trial_cluster as trial:
        pair = sidebyside.Pair(kafka, trial, is_known)
        for number in sequences:
            actions = draws.sequence(f"{seed} {number}", with_acls)
            before = pair.calls
            found = pair.play(actions)
            calls, played = calls + pair.calls - before, played + 1
            if not found:
                continue
            kind = found.kind()
            kinds[kind] = kinds.get(kind, 0) + 1
            if kinds[kind] > 1:
                continue
            if shortest := pair.shrink(actions, found):
                print(report(f"{seed} with ACLs" if with_acls else seed, number, shortest), flush=True)
            else:
                del kinds[kind]
                unsteady.append(f"sequence {number}: {kind}")
                continue
            if not goes_on:
                break
    asker.stop()
    print(f"seed {seed}: {calls} calls in {played} sequences, {'with' if kinds else 'without'} unknown differences")
    for kind, times in kinds.items():
        print(f"    {times} times {kind}")
    for line in unsteady:
        print(f"    once, and not again in the same sequence: {line}")
    return 1 if kinds or not calls else 0


def report(seed: str, number: int, found: sidebyside.Difference) -> str:
    """The difference, both answers, and how to repeat it."""
    title = f"seed {seed}, sequence {number}"
    file = FOLDER / f"{re.sub('[^A-Za-z0-9]+', '-', title)}.txt"
    file.parent.mkdir(parents=True, exist_ok=True)
    calls = "\n".join(found.lines)
    file.write_text(f"# Kafka and Trial answer the last call differently: {found.path}\n{title}\n{calls}\n")
    answers = "\n".join(f"    {line}" for line in sheet.beside(*found.answers))
    return f"""== {title}: Kafka and Trial answer {found.call} differently

{found.place}
    Kafka  {found.kafka}
    Trial  {found.trial}

Both answers:
{answers}

The shortest sequence of calls that shows it:
{calls}

Again, on new clusters:
    tests/likeness/run {file.relative_to(clusters.ROOT)}
"""

"""`nemesis.explore`: a campaign that is long enough to learn from its results."""

from pathlib import Path

from test_explore import FUZZ, WRITER, runs, trial, write


def test_feedback_chooses_the_same_seeds_with_any_number_of_jobs(tmp_path: Path) -> None:
    write(tmp_path, f"[ -f a ] && echo restarted; {WRITER}", explore=True, longest="1s")
    one, two = (runs(trial(tmp_path, f"{FUZZ} --seeds 40 --format jsonl --jobs {it} --out j{it}")) for it in (1, 3))
    assert one == two
    assert len(set(one.values())) == 40

"""When the port of a restarted broker opens for programs."""

RESTART = [{"id": "restart", "when": {"at": "2s"}, "do": {"crash": {"node": "broker-1"}}, "for": "12s"}]


def brokers_in_responses(trial, words):
    result = trial("asks_at_once.py", feed=False, faults=RESTART, words=words).expect("PASS")
    lines = (result.folder / "out/latest/logs/app.log").read_text().splitlines()
    return [int(line.split()[-2]) for line in lines if line.endswith(" brokers")]


def test_a_restarted_broker_lists_itself_in_its_first_response(trial):
    assert brokers_in_responses(trial, "run") == [3, 3]

"""When the port of a broker opens for programs."""

RESTART = {"faults": [{"id": "restart", "when": {"at": "2s"}, "do": {"crash": {"node": "broker-1"}}, "for": "12s"}]}
UNDER_LOAD = {"phases": {"start": "under_load", "chaos": "20s"}}


def brokers_in_responses(trial, words, keys):
    result = trial("asks_at_once.py", feed=False, words=words, **keys).expect("PASS")
    lines = (result.folder / "out/latest/logs/app.log").read_text().splitlines()
    return [int(line.split()[-2]) for line in lines if line.endswith(" brokers")]


def test_a_restarted_broker_lists_itself_in_its_first_response(trial):
    assert brokers_in_responses(trial, "run", RESTART) == [3, 3]


def test_the_first_response_of_a_new_cluster_has_a_broker(trial):
    assert brokers_in_responses(trial, "run", UNDER_LOAD) in ([1], [2], [3])

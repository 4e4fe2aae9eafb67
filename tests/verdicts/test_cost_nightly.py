"""Does a campaign show its progress while one run takes long, and count the time of that run?"""

import re
import subprocess

import pytest
from test_branches import NEMESIS, write
from test_cost import fuzz, typed


def test_a_pipe_gets_the_phase_during_a_long_run(tmp_path):
    write(tmp_path, "while sleep 0.01; do :; done", nemesis=NEMESIS, phases={"chaos": "1h"})
    with subprocess.Popen(typed("it"), cwd=tmp_path, stderr=subprocess.PIPE, text=True) as campaign:
        line = campaign.stderr.readline()
        campaign.terminate()
        campaign.communicate()
    assert re.match(r"  the run without faults  [\d.]+s, (?!0\.0)[\d.]+ CPU s", line)


def test_a_run_that_times_out_ends_the_campaign_and_its_time_counts(tmp_path):
    write(tmp_path, "while :; do :; done", is_stack=False, nemesis=NEMESIS)
    text, summary, seconds = fuzz(tmp_path, 1, "it --run-timeout=1s")
    assert "raise --run-timeout" in text
    assert (summary["runs"], summary["broken"]) == (1, ["it"])
    assert summary["cpu"]["total_ms"] / 1000 == pytest.approx(seconds, abs=0.3)

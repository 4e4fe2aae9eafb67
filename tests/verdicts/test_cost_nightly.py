"""Does a campaign show its progress while one run takes long?"""

import re
import subprocess

from test_branches import NEMESIS, write
from test_cost import typed


def test_a_pipe_gets_the_phase_during_a_long_run(tmp_path):
    write(tmp_path, "while sleep 0.01; do :; done", nemesis=NEMESIS, phases={"chaos": "1h"})
    with subprocess.Popen(typed("it"), cwd=tmp_path, stderr=subprocess.PIPE, text=True) as campaign:
        line = campaign.stderr.readline()
        campaign.terminate()
        campaign.communicate()
    assert re.match(r"  the run without faults  [\d.]+s, (?!0\.0)[\d.]+ CPU s", line)

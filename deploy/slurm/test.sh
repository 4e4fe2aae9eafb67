#!/usr/bin/env bash
# Do arrays run on a real Slurm, and are they merged? Installs Slurm from Debian's packages (as root), starts a cluster of
# one node on this machine for as long as it takes, submits three nights, and ends what it started.
# TRIAL is the program; built if left out.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
. "$here/../tools"
built
if ! command -v slurmctld >/dev/null || ! command -v munged >/dev/null; then
  { apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends slurm-wlm munge; } >/dev/null
fi

chmod 755 "$work"
started=()
finish() {
  code=$?
  for ((i = ${#started[@]} - 1; i >= 0; i--)); do kill "${started[$i]}" 2>/dev/null || true; done
  wait 2>/dev/null || true
  if [ $code -ne 0 ]; then tail -n 20 "$work"/*.log "$work"/*.txt >&2 || true; fi
  rm -rf "$work"
}
trap finish EXIT

# Keys, sockets and ports of its own: a Slurm that runs here already is left alone.
mkdir -m 700 "$work/munge" "$work/state" "$work/spool"
head -c 128 /dev/urandom >"$work/munge/key"
chmod 600 "$work/munge/key"
mkdir -m 755 "$work/run"
munged --foreground --force --key-file "$work/munge/key" --seed-file "$work/munge/seed" --pid-file "$work/run/munged.pid" \
  --socket "$work/run/munge" --log-file "$work/munged.log" >"$work/munged.out" 2>&1 &
started+=($!)

host=$(hostname -s)
port=$((20000 + RANDOM % 20000))
cat >"$work/slurm.conf" <<C
ClusterName=trial
SlurmctldHost=$host(127.0.0.1)
SlurmUser=root
AuthType=auth/munge
AuthInfo=socket=$work/run/munge
CredType=cred/munge
SlurmctldPort=$port
SlurmdPort=$((port + 1))
StateSaveLocation=$work/state
SlurmdSpoolDir=$work/spool
SlurmctldPidFile=$work/run/slurmctld.pid
SlurmdPidFile=$work/run/slurmd.pid
SlurmctldLogFile=$work/slurmctld.log
SlurmdLogFile=$work/slurmd.log
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
JobAcctGatherType=jobacct_gather/none
AccountingStorageType=accounting_storage/none
MpiDefault=none
SelectType=select/cons_tres
SelectTypeParameters=CR_CPU
ReturnToService=2
CommunicationParameters=NoCtldInAddrAny,NoInAddrAny
SchedulerParameters=sched_interval=2,sched_min_interval=0
SlurmdParameters=config_overrides
NodeName=$host NodeAddr=127.0.0.1 CPUs=4 RealMemory=12288 State=UNKNOWN
PartitionName=all Nodes=$host Default=YES MaxTime=INFINITE State=UP
C
export SLURM_CONF=$work/slurm.conf
slurmctld -D -f "$SLURM_CONF" >"$work/slurmctld.out" 2>&1 &
started+=($!)
slurmd -D -f "$SLURM_CONF" -N "$host" >"$work/slurmd.out" 2>&1 &
started+=($!)

# until_done SECONDS WHAT COMMAND...: tries again until it succeeds.
until_done() {
  local end=$((SECONDS + $1)) what=$2
  shift 2
  until "$@"; do
    if [ $SECONDS -ge $end ]; then echo "$what: not within time" >&2; return 1; fi
    sleep 0.5
  done
}
idle() { [ "$(sinfo -h -o %T 2>/dev/null)" = idle ]; }
over() { [ -z "$(squeue -h 2>/dev/null || echo unknown)" ]; }
until_done 60 "the cluster" idle

cd "$work"
export RESULTS=$work/results
unset TRIAL_BASE
for night in 1 2; do
  "$here/submit" --time "${TRIAL_TIME:-3s}" | tee submitted.txt
  array=$(sed -n 's/^array \([0-9]*\),.*/\1/p' submitted.txt)
  # While the array runs, the merge must wait for it. Its limit follows the time of the search.
  grep -q Dependency <(squeue -h -n trial-merge -o %r)
  [ "$(squeue -h -n trial-fuzz -o %l | sort -u)" = 16:00 ]
  until_done 240 "the array and its merge" over
  mv "$RESULTS/$array" "$RESULTS/night-$night"
done
"$tools/python" "$here/../nights.py" slurm "$RESULTS"/night-{1,2}/merged

# A night with a program from the shared directory. One shard is killed while it searches.
cp -R "$here/../counter" scenarios
"$here/submit" --time "${TRIAL_TIME:-3s}" scenarios | tee submitted.txt
array=$(sed -n 's/^array \([0-9]*\),.*/\1/p' submitted.txt)
until_done 60 "shard 2" test -d "$RESULTS/$array/shard-2"
scancel --full --signal KILL "${array}_2"
until_done 240 "the array and its merge" over
grep -E 'missing: shard 2 of 4|^ended early: .*shard-2' "trial-merge-$(sed 's/.* //' submitted.txt).txt"
"$tools/python" "$here/../nights.py" slurm --program "$RESULTS/$array/merged"

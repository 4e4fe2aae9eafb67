#include "children.h"
#include <grp.h>
#include <sys/fsuid.h>
#include <sys/sysinfo.h>
#include <sys/times.h>
#include <sys/utsname.h>

CASE(users_and_groups) {
  unsigned user = getuid(), group = getgid(), ids[3];
  SHOW(geteuid() == user), SHOW(getegid() == group), SHOW(setuid(user)), SHOW(setgid(group)), SHOW(setuid(-1)), SHOW(setuid(user + 1));
  SHOW(setreuid(-1, user)), SHOW(setregid(group + 1, -1)), SHOW(setresuid(-1, -1, user + 1)), SHOW(setresgid(group, -1, group));
  SHOW(getresuid(ids, ids + 1, ids + 2)), SHOW(ids[2] == user), SHOW(getresgid(ids, BAD, ids + 2));
  SHOW(setfsuid(user + 1) == user), SHOW(setfsgid(-1) == group), TRY(getgroups(0, 0)), SHOW(syscall(SYS_getgroups, -1, 0));
  SHOW(setgroups(1, &group)), SHOW(sethostname(BAD, 1)), SHOW(setdomainname(BAD, 1)), SHOW(chroot("."));
}

CASE(capabilities) {
  int header[2] = {0}, sets[6] = {1, 1, 1, 1, 1, 1};
  SHOW(syscall(SYS_capget, header, sets)), SHOW(header[0]), SHOW(syscall(SYS_capget, header, sets)), SHOW(sets[0] | sets[4]);
  SHOW(syscall(SYS_capget, BAD, sets)), SHOW(syscall(SYS_capset, header, sets)), sets[1] = 1, SHOW(syscall(SYS_capset, header, sets));
  TRY(prctl(PR_CAPBSET_READ, 0)), SHOW(prctl(PR_CAPBSET_READ, 99)), SHOW(prctl(PR_CAPBSET_DROP, 0)), SHOW(prctl(PR_SET_SECUREBITS, 1));
  for (int operation = 0; operation < 5; operation++) SHOW(prctl(PR_CAP_AMBIENT, operation, 0, 0, 0));
}

static void show_name(void) { char name[16]; prctl(PR_GET_NAME, name), puts(name), prctl(PR_SET_NAME, "other"); }

CASE(prctl) {
  SHOW(prctl(PR_SET_NAME, "a name that is too long")), in_thread(show_name), show_name(), SHOW(prctl(PR_SET_NAME, BAD));
  int options[][3] = {{PR_SET_DUMPABLE, PR_GET_DUMPABLE, 0}, {PR_SET_KEEPCAPS, PR_GET_KEEPCAPS, 1},
                      {PR_SET_NO_NEW_PRIVS, PR_GET_NO_NEW_PRIVS, 1}, {PR_SET_THP_DISABLE, PR_GET_THP_DISABLE, 1},
                      {PR_SET_TIMERSLACK, PR_GET_TIMERSLACK, 7}};
  for (int i = 0; i < 5; i++) {
    SHOW(prctl(options[i][0], 2, 0, 0, 0)), SHOW(prctl(options[i][0], options[i][2], 0, 0, 0));
    IN_CHILD(SHOW(prctl(options[i][1], 0, 0, 0, 0)));
  }
  SHOW(prctl(PR_GET_SECUREBITS) & 16), TRY(prctl(PR_GET_SECCOMP)), SHOW(prctl(9999));
  TRY(syscall(SYS_personality, 0)), SHOW(syscall(SYS_personality, 0xffffffff));
}

CASE(machine) {
  struct utsname name;
  struct sysinfo it;
  char bytes[1000];
  uname(&name), puts(name.sysname), puts(name.machine), SHOW(uname(BAD));
  SHOW(sysinfo(&it)), SHOW(it.freeram < it.totalram && it.uptime && it.procs), SHOW(it.mem_unit), SHOW(sysinfo(BAD));
  for (int flags = 0; flags < 9; flags++) SHOW(syscall(SYS_getrandom, bytes, sizeof bytes, flags));
  SHOW(syscall(SYS_getrandom, BAD, 1, 0));
}

CASE(usage) {
  struct rusage it;
  struct tms ticks;
  SHOW(getrusage(9, &it)), SHOW(getrusage(RUSAGE_SELF, BAD)), SHOW(getrusage(RUSAGE_THREAD, &it));
  getrusage(RUSAGE_CHILDREN, &it), SHOW(it.ru_utime.tv_usec), SHOW(syscall(SYS_times, BAD));
  IN_CHILD(IN_CHILD(while (clock() < 22000) {}));
  getrusage(RUSAGE_CHILDREN, &it), SHOW(it.ru_utime.tv_usec + it.ru_stime.tv_usec > 20000);
  TRY(times(&ticks)), SHOW(ticks.tms_cutime + ticks.tms_cstime > 0);
}

PROGRAM(deep) { volatile char room[3 << 20]; room[0] = 1, SHOW(room[0]); }

CASE(limits) {
  struct rlimit it;
  SHOW(syscall(SYS_getrlimit, 99, &it)), SHOW(syscall(SYS_getrlimit, 0, BAD)), SHOW(syscall(SYS_setrlimit, 0, BAD));
  SHOW(setrlimit(RLIMIT_NOFILE, &(struct rlimit){9, 8})), SHOW(syscall(SYS_setrlimit, RLIMIT_NOFILE, &(struct rlimit){20, 30}));
  SHOW(setrlimit(RLIMIT_NOFILE, &(struct rlimit){20, 31})), block(SIGUSR1), set_soft(RLIMIT_CORE, 0);
  pid_t child = CHILD(await(SIGUSR1, 0), SHOW(dup2(0, 24)), SHOW(dup2(0, 25)));
  SHOW(prlimit(child, RLIMIT_NOFILE, &(struct rlimit){25, 25}, &it)), SHOW(it.rlim_cur), kill(child, SIGUSR1), reap(child);
  IN_CHILD(set_soft(RLIMIT_NPROC, 1), TRY(fork()));
  IN_CHILD(block(SIGXCPU), set_soft(RLIMIT_CPU, 0); while (take(SIGXCPU) < 0) {});
  for (int mib = 1; mib < 5; mib += 3) IN_CHILD(set_soft(RLIMIT_STACK, mib << 20), execl("/proc/self/exe", "", "deep", NULL));
  while (dup(0) >= 0) {}
  SHOW(open("/dev/null", 0)), IN_CHILD(close(19), SHOW(dup(0)));
}

static void show_scheduling(void) { SHOW(getpriority(PRIO_PROCESS, 0)), SHOW(sched_getscheduler(0)), SHOW(syscall(SYS_ioprio_get, 1, 0)); }

CASE(scheduling) {
  struct sched_param zero = {0}, one = {1};
  int attributes[12];
  set_soft(RLIMIT_NICE, 0), set_soft(RLIMIT_RTPRIO, 0);
  for (int policy = 0; policy < 7; policy++) SHOW(sched_get_priority_min(policy)), SHOW(sched_get_priority_max(policy));
  pid_t child = CHILD(pause());
  SHOW(setpriority(PRIO_PGRP, 0, 99)), SHOW(getpriority(PRIO_PROCESS, child)), kill(child, SIGKILL), reap(child);
  SHOW(setpriority(PRIO_PROCESS, 0, 5)), SHOW(getpriority(9, 0)), SHOW(getpriority(PRIO_PROCESS, 1 << 30));
  SHOW(sched_setscheduler(0, SCHED_FIFO, &one)), SHOW(sched_setscheduler(0, SCHED_FIFO, &zero)), SHOW(sched_setparam(0, &one));
  SHOW(sched_setparam(0, BAD)), SHOW(sched_getscheduler(-1)), SHOW(sched_getparam(0, &one)), SHOW(one.sched_priority);
  SHOW(syscall(SYS_ioprio_set, 1, 0, 1 << 13)), SHOW(syscall(SYS_ioprio_set, 1, 0, 2 << 13 | 5));
  SHOW(sched_setscheduler(0, SCHED_BATCH, &zero)), in_thread(show_scheduling), SHOW(sched_rr_get_interval(0, &(struct timespec){0}));
  SHOW(syscall(SYS_sched_getattr, 0, attributes, 48, 0)), SHOW(attributes[1]), SHOW(attributes[4]);
  attributes[2] = 1, SHOW(syscall(SYS_sched_setattr, 0, attributes, 0)), show_scheduling(), IN_CHILD(show_scheduling());
}

CASE(affinity) {
  cpu_set_t set;
  int last = CPU_SETSIZE - 1;
  SHOW(sched_getaffinity(0, 1, &set)), SHOW(sched_getaffinity(0, sizeof set, BAD)), SHOW(sched_getaffinity(-1, sizeof set, &set));
  SHOW(sched_getaffinity(0, sizeof set, &set));
  while (!CPU_ISSET(last, &set)) last--;
  CPU_ZERO(&set);
  SHOW(sched_setaffinity(0, sizeof set, &set)), CPU_SET(last, &set), SHOW(sched_setaffinity(0, sizeof set, &set));
  IN_CHILD(sched_getaffinity(0, sizeof set, &set), SHOW(CPU_COUNT(&set)), SHOW(sched_getcpu() == last));
}

#include "children.h"
#include <sys/time.h>
#include <sys/timerfd.h>

static siginfo_t info;
static struct itimerspec soon = {.it_value = {0, 1000000}}, late = {{5}, {900}}, off, wrong = {{0, -1}, {1}}, now;
static volatile int caught;
static void catch(int number) { caught = number; }

static void compute(void) {
  while (!caught) time(0);
  SHOW(caught), caught = 0;
}

CASE(interval_timers) {
  struct itimerval it = {{5}, {900}};
  SHOW(setitimer(9, &it, 0)), SHOW(setitimer(0, BAD, 0)), SHOW(getitimer(0, BAD)), SHOW(setitimer(0, &(struct itimerval){{0}, {-1}}, 0));
  SHOW(setitimer(ITIMER_REAL, &(struct itimerval){{5}, {900}}, &it)), SHOW(it.it_value.tv_sec), getitimer(ITIMER_REAL, &it), SHOW(it.it_interval.tv_sec);
  IN_CHILD(SHOW(alarm(0))), SHOW(alarm(0) > 0), SHOW(alarm(0));
  block(SIGALRM), ualarm(1000, 0), SHOW(await(SIGALRM, &info)), SHOW(info.si_code), SHOW(info.si_pid), SHOW(info.si_uid);
}

CASE(cpu_time) {
  struct itimerval it = {.it_value = {0, 1000}};
  timer_t timer;
  signal(SIGVTALRM, catch), signal(SIGPROF, catch), signal(SIGALRM, catch);
  setitimer(ITIMER_VIRTUAL, &it, 0), compute(), setitimer(ITIMER_PROF, &it, 0), compute();
  setitimer(ITIMER_PROF, &it, 0);
  while (!caught) {}
  caught = 0;
  SHOW(timer_create(CLOCK_PROCESS_CPUTIME_ID, 0, &timer)), timer_settime(timer, 0, &soon, 0), compute();
  SHOW(timer_create(CLOCK_THREAD_CPUTIME_ID, 0, &timer)), timer_settime(timer, 0, &soon, 0), compute();
}

/* A timer that began three and a half intervals ago. */
static struct itimerspec *overdue(void) { return now = (struct itimerspec){{1000}, {time(0) - 3500}}, &now; }
static void notify(union sigval value) { kill(getpid(), value.sival_int); }

CASE(posix_timers) {
  timer_t it;
  SHOW(timer_create(99, 0, &it)), SHOW(timer_create(CLOCK_MONOTONIC_RAW, 0, &it)), SHOW(syscall(SYS_timer_create, 0, BAD, &it));
  SHOW(timer_create(0, &(struct sigevent){{0}, 65}, &it)), SHOW(timer_create(0, &(struct sigevent){{0}, 1, SIGEV_THREAD_ID}, &it));
  SHOW(timer_create(CLOCK_REALTIME, &(struct sigevent){{7}, 40}, &it)), block(40);
  SHOW(timer_settime(it, 0, &wrong, 0)), SHOW(timer_settime(it, 0, BAD, 0)), SHOW(timer_gettime(it, BAD));
  SHOW(timer_settime(it, TIMER_ABSTIME, overdue(), 0)), await(40, &info);
  SHOW(info.si_code), SHOW(info.si_int), SHOW(info.si_overrun), SHOW(timer_getoverrun(it)), SHOW(take(40));
  IN_CHILD(SHOW(timer_gettime(it, &now)));
  timer_settime(it, 0, &(struct itimerspec){soon.it_value, soon.it_value}, &now), SHOW(now.it_interval.tv_sec);
  usleep(5000), await(40, &info), SHOW(info.si_overrun >= 3);
  SHOW(timer_delete(it)), SHOW(timer_delete(it)), SHOW(timer_getoverrun(it));
  timer_create(CLOCK_BOOTTIME, &(struct sigevent){.sigev_notify = SIGEV_NONE}, &it), timer_settime(it, 0, &soon, 0), usleep(2000);
  SHOW(timer_gettime(it, &now)), SHOW(now.it_value.tv_nsec), block(41);
  timer_create(CLOCK_MONOTONIC, &(struct sigevent){{41}, 0, SIGEV_THREAD, .sigev_notify_function = notify}, &it);
  timer_settime(it, 0, &soon, 0), SHOW(await(41, 0));
}

CASE(timerfd) {
  long count;
  int it = timerfd_create(CLOCK_REALTIME, TFD_NONBLOCK | TFD_CLOEXEC);
  SHOW(timerfd_create(CLOCK_PROCESS_CPUTIME_ID, 0)), SHOW(timerfd_create(0, 1)), SHOW(timerfd_gettime(0, &now));
  SHOW(timerfd_gettime(99, &now)), SHOW(timerfd_settime(it, 4, &soon, 0)), SHOW(timerfd_settime(it, 0, &wrong, 0));
  SHOW(timerfd_settime(it, 0, BAD, 0)), SHOW(read(it, &count, 8)), SHOW(read(it, &count, 4)), SHOW(write(it, &off, 8));
  timerfd_settime(it, TFD_TIMER_ABSTIME, overdue(), 0), is_readable(it, -1), SHOW(read(it, &count, 8)), SHOW(count);
  timerfd_settime(it, 0, &soon, 0), SHOW(is_readable(it, -1)), timerfd_settime(it, 0, &off, 0), SHOW(is_readable(it, 0));
}

CASE(timerfd_across_fork) {
  long count;
  int it = timerfd_create(CLOCK_MONOTONIC, 0);
  timerfd_settime(it, 0, &soon, 0), IN_CHILD(SHOW(read(it, &count, 8)), SHOW(count)), SHOW(is_readable(it, 0));
  IN_CHILD(timerfd_settime(it, 0, &late, 0)), timerfd_gettime(it, &now), SHOW(now.it_interval.tv_sec);
  IN_CHILD(timerfd_settime(it, 0, &soon, 0)), SHOW(read(it, &count, 8)), SHOW(count);
}

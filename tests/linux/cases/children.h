/* Children and signals, for the cases about processes. */
#include "case.h"
#include <poll.h>
#include <sys/prctl.h>
#include <sys/resource.h>

/* Starts a child that runs these statements. It never gives -1, which `kill` would take for all processes. */
#define CHILD(...) ({ pid_t forked = fork(); if (forked < 0) _exit(99); if (!forked) { __VA_ARGS__; _exit(0); } forked; })
/* The same, and prints how it ends. */
#define IN_CHILD(...) reap(CHILD(__VA_ARGS__))

/* Whether a core is dumped depends on the host. */
static inline void reap(pid_t child) {
  int status = -1;
  waitpid(child, &status, __WALL);
  printf("status %#x\n", status & ~WCOREFLAG);
}

static inline sigset_t *only(int number) {
  static sigset_t set;
  return sigemptyset(&set), sigaddset(&set, number), &set;
}

static inline void block(int number) { sigprocmask(SIG_BLOCK, only(number), 0); }
static inline void unblock(int number) { sigprocmask(SIG_UNBLOCK, only(number), 0); }
static inline int await(int number, siginfo_t *info) { return sigwaitinfo(only(number), info); }
static inline int take(int number) { return sigtimedwait(only(number), 0, &(struct timespec){0}); }
static inline int is_readable(int descriptor, int timeout) { return poll(&(struct pollfd){descriptor, POLLIN}, 1, timeout); }

static inline void handle(int number, void *handler, int flags) {
  sigaction(number, &(struct sigaction){.sa_sigaction = handler, .sa_flags = flags | SA_SIGINFO}, 0);
}

static inline void do_nothing(int number) {}

static inline int set_soft(int resource, rlim_t soft) {
  struct rlimit it;
  getrlimit(resource, &it);
  return it.rlim_cur = soft, setrlimit(resource, &it);
}

static inline void in_thread(void *run) {
  pthread_t thread;
  pthread_create(&thread, 0, run, 0), pthread_join(thread, 0);
}

/* A signal every millisecond, so that one comes while a call blocks. */
#define INTERRUPTED(flags, ...) \
  (handle(SIGALRM, do_nothing, flags), ualarm(1000, 1000), SHOW(__VA_ARGS__), ualarm(0, 0))

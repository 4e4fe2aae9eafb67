// Threads make the same system calls very often, each with its own rounding mode, while signals arrive.
#define _GNU_SOURCE
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>
#include <xmmintrin.h>

#define CHECK(it) ((it) ? (void)0 : (puts("FAIL " #it), exit(1)))

static _Thread_local volatile int handled;

static void handle(int signal) { handled += signal == SIGUSR1, sched_yield(); }

static void *call(void *mode) {
  int ends[2], got;
  _MM_SET_ROUNDING_MODE((long)mode);
  CHECK(pipe(ends) == 0);
  for (int nth = 1; nth <= 40; nth++) {
    CHECK(write(ends[1], &nth, 4) == 4 && sched_yield() == 0 && raise(SIGUSR1) == 0);
    CHECK(read(ends[0], &got, 4) == 4 && got == nth && handled == nth && close(-1) == -1);
    CHECK(_MM_GET_ROUNDING_MODE() == (long)mode);
    usleep(100000);
  }
  return 0;
}

int main(int count, char **words) {
  if (count > 1 && strcmp(words[1], "endless") == 0)
    for (;; time(0))
      for (volatile int work = 0; work < 20000; work++) continue;
  char code[16];
  pthread_t other;
  int status;
  memcpy(code, sched_yield, sizeof code);
  signal(SIGUSR1, handle);
  pthread_create(&other, 0, call, (void *)_MM_ROUND_UP);
  call((void *)_MM_ROUND_DOWN), pthread_join(other, 0);
  CHECK(memcmp(code, sched_yield, sizeof code) != 0);
  if (count > 1) return 0;
  if (fork() == 0) sched_yield(), execl(words[0], words[0], "again", NULL);
  CHECK(wait(&status) > 0 && status == 0);
  puts("all calls were right");
}

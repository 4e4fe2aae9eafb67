#include "case.h"
#ifdef __x86_64__
#include <asm/prctl.h>
#endif
#include <dlfcn.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/auxv.h>
#include <sys/prctl.h>

/* Within the kernel, these numbers mean that a call is to be restarted. */
CASE(first_argument_like_a_restart) {
  for (long mask = -517; mask < -510; mask++) SHOW(syscall(SYS_umask, mask));
  SHOW(syscall(SYS_umask, -4L)), SHOW(umask(0)), SHOW(getauxval(AT_PAGESZ));
}

/* Runs a command for which a system call with this first argument fails. */
static void run_without(int call, int request) {
  struct sock_filter filter[] = {
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 0),  BPF_JUMP(BPF_JMP | BPF_JEQ, call, 0, 3),
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 16), BPF_JUMP(BPF_JMP | BPF_JEQ, request, 0, 1),
      BPF_STMT(BPF_RET, SECCOMP_RET_ERRNO | EINVAL), BPF_STMT(BPF_RET, SECCOMP_RET_ALLOW)};
  prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0), prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &(struct sock_fprog){6, filter});
  if (syscall(call, request, 0, 0, 0, 0)) execvp(arguments[2], arguments + 2);
  exit(1);
}

/* As on a kernel without syscall user dispatch. */
PROGRAM(without_dispatch) { run_without(SYS_prctl, PR_SET_SYSCALL_USER_DISPATCH); }

#ifdef __x86_64__
/* As on a processor that cannot trap `cpuid`. */
PROGRAM(without_cpuid_fault) { run_without(SYS_arch_prctl, ARCH_SET_CPUID); }

/* Jitter entropy calls a step stuck if it equals the step before. It rejects a counter of which 90 % are. */
CASE(cycle_counter_rises_with_jitter) {
  unsigned long long last = __builtin_ia32_rdtsc(), step = 0;
  int stuck = 0, falls = 0;
  for (int i = 0; i < 400; i++) {
    for (volatile int work = 0; work < 1000; work++) {}
    unsigned long long now = __builtin_ia32_rdtsc();
    stuck += now - last == step, falls += now <= last;
    step = now - last, last = now;
  }
  SHOW(falls), SHOW(stuck < 360);
}

/* Prints four values of C++'s `std::random_device` for each token. */
PROGRAM(random_device) {
  void *library = dlopen("libstdc++.so.6", RTLD_NOW);
  void (*init)(void *, void *) =
      dlsym(library, "_ZNSt13random_device7_M_initERKNSt7__cxx1112basic_stringIcSt11char_traitsIcESaIcEEE");
  unsigned (*next)(void *) = dlsym(library, "_ZNSt13random_device9_M_getvalEv");
  for (char **token = arguments + 2; *token; token++) {
    static long device[1024];
    struct { char *text; size_t length, capacity[2]; } string = {*token, strlen(*token)};
    init(device, &string);
    for (int i = 0; i < 4; i++) printf("%u\n", next(device));
  }
}
#endif

static long counter[2] __attribute__((aligned(16)));

/* Adds 7. On arm64 it has each kind of instruction that a single step cannot just copy. */
static void add_atomically(void) {
#ifdef __aarch64__
  __asm__ volatile("b 2f; 1: .quad 1, 2; 2: ldr q0, 1b; mov x11, v0.d[1]; ldrsw x12, 1b; add x11, x11, x12;"
                   "ldr x12, 1b; add x11, x11, x12; adr x12, 3f; blr x12; b 4f; 3: add x11, x11, 1; ret;"
                   "4: ldaxr x9, [%0]; add x9, x9, x11; stxr w10, x9, [%0]; cbnz w10, 4b;"
                   "5: ldxp x9, x12, [%0]; add x9, x9, 2; stlxp w10, x9, x12, [%0]; tbnz w10, 0, 5b"
                   : : "r"(counter) : "x9", "x10", "x11", "x12", "x30", "v0", "memory");
#else
  __atomic_fetch_add(counter, 7, __ATOMIC_SEQ_CST);
#endif
}

static volatile long racy;

static void *adds(void *none) {
  for (int round = 0; round < 200; round++) {
    usleep(1000), puts("round");
    for (int i = 0; i < 10; i++) add_atomically(), racy++, racy++, racy++;
    clock_gettime(CLOCK_MONOTONIC, &(struct timespec){0});
  }
  return none;
}

PROGRAM(add_in_two_threads) {
  pthread_t other;
  pthread_create(&other, 0, adds, 0), adds(0), pthread_join(other, 0);
  SHOW(counter[0]), SHOW(racy);
}

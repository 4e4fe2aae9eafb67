#include "children.h"

enum { MIB = 1 << 20 };

static char *map(void *at, size_t size, int flags) {
  return mmap(at, size, PROT_READ | PROT_WRITE, MAP_ANONYMOUS | (flags & MAP_SHARED ? flags : flags | MAP_PRIVATE), -1, 0);
}

static int is_mapped(char *at) { return !mincore(at, 1, (unsigned char[1]){0}); }
static int is_writable(char *at) { return !syscall(SYS_getcpu, at + 8, 0, 0); }

CASE(mapping) {
  char *it = map(0, 3 * PAGE, MAP_POPULATE | MAP_STACK);
  TRY(map(0, 0, 0)), TRY(map(0, -1, 0)), TRY(map(it + 1, 1, MAP_FIXED)), TRY(map(it, 1, MAP_FIXED_NOREPLACE));
  TRY(mmap(0, 1, 0, MAP_ANONYMOUS, -1, 0)), TRY(mmap(0, 1, 0, MAP_PRIVATE, 99, 0)), SHOW((long)map(0, 1, X86_OR(MAP_32BIT, 0)) >> X86_OR(31, 48));
  SHOW(map(it, 1, 0) == it), *it = 1, SHOW(*map(it, 1, MAP_FIXED));
  SHOW(munmap(it + 1, 1)), SHOW(munmap(it, 0)), SHOW(munmap(it, -PAGE)), SHOW(munmap(it + PAGE, 1)), SHOW(munmap(it + PAGE, 1));
  SHOW(mprotect(it + 1, 1, 0)), SHOW(mprotect(it, 1, 0x100)), SHOW(mprotect(it, 0, 0)), SHOW(mprotect(it, 3 * PAGE, PROT_READ));
  SHOW(is_writable(it)), SHOW(is_writable(it + 2 * PAGE)), SHOW(is_mapped(it + PAGE)), SHOW(mincore(it, 1, BAD));
  SHOW(map(it + PAGE, 1, 0) == it + PAGE);
  /* On arm64, the error is ENOSYS in Linux 6.1 and EINVAL in 6.12. */
  X86_OR(SHOW(pkey_alloc(1, 0)), SHOW(pkey_alloc(1, 0) < 0));
  it = map(0, 1, MAP_SHARED), IN_CHILD(*it = 2), SHOW(*it);
  it = sbrk(2 * PAGE), SHOW(is_writable(it + PAGE)), SHOW(brk(it)), SHOW(is_writable(it + PAGE));
}

CASE(remapping) {
  char *it = map(0, 4 * PAGE, 0), *moved;
  *it = 7, TRY(mremap(it, PAGE, 2 * PAGE, 0)), TRY(mremap(it, PAGE, 0, 0)), TRY(mremap(BAD, PAGE, 2 * PAGE, MREMAP_MAYMOVE));
  TRY(mremap(it, PAGE, PAGE, MREMAP_FIXED, it + PAGE)), SHOW(mremap(it, 3 * PAGE, PAGE, 0) == it), SHOW(is_mapped(it + PAGE));
  SHOW(mremap(it, PAGE, 2 * PAGE, 0) == it), SHOW(*(moved = mremap(it, 2 * PAGE, MIB, MREMAP_MAYMOVE))), SHOW(is_mapped(it));
  SHOW(*(char *)mremap(moved, MIB, PAGE, MREMAP_MAYMOVE | MREMAP_FIXED, it)), SHOW(is_mapped(moved + PAGE));
  SHOW(*(char *)syscall(SYS_mremap, it, PAGE, PAGE, MREMAP_MAYMOVE | MREMAP_DONTUNMAP, 0L)), SHOW(*it);
}

CASE(advice) {
  char *it = map(0, 2 * PAGE, 0), *shared = map(0, 1, MAP_SHARED);
  SHOW(madvise(it, 1, 999)), SHOW(madvise(it + 1, 1, 0)), SHOW(madvise(BAD, 1, MADV_WILLNEED)), SHOW(madvise(it, 1, MADV_DONTDUMP));
  *it = *shared = 1, SHOW(madvise(it, 1, MADV_DONTNEED)), SHOW(*it), SHOW(madvise(it, 1, MADV_FREE));
  SHOW(madvise(shared, 1, MADV_FREE)), SHOW(madvise(shared, 1, MADV_REMOVE)), SHOW(*shared);
  *it = 1, madvise(it, 1, MADV_WIPEONFORK), madvise(it + PAGE, 1, MADV_DONTFORK), IN_CHILD(SHOW(*it), SHOW(is_mapped(it + PAGE)));
  madvise(it, 1, MADV_KEEPONFORK), madvise(it + PAGE, 1, MADV_DOFORK), IN_CHILD(SHOW(*it), SHOW(is_mapped(it + PAGE)));
}

CASE(locks) {
  char *it = map(0, 4 * PAGE, 0);
  set_soft(RLIMIT_MEMLOCK, 2 * PAGE), SHOW(mlock(BAD, 1)), SHOW(mlock(it, 3 * PAGE)), SHOW(mlock(it + 1, PAGE)), SHOW(mlock(it, 1));
  SHOW(madvise(it, 1, MADV_DONTNEED)), TRY(map(0, 1, MAP_LOCKED)), IN_CHILD(TRY(map(0, 1, MAP_LOCKED)));
  SHOW(munlock(it, 1)), SHOW(mlock2(it, 1, 2)), SHOW(mlock2(it, 1, MLOCK_ONFAULT)), SHOW(mlockall(0)), SHOW(mlockall(MCL_CURRENT));
  SHOW(mlockall(MCL_FUTURE)), TRY(map(0, MIB, 0)), SHOW(munlockall()), TRY(map(0, MIB, 0));
  set_soft(RLIMIT_MEMLOCK, 0), SHOW(mlock(it, 1));
}

CASE(limits) {
  char *it = mmap(0, 64 * MIB, 0, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  set_soft(RLIMIT_DATA, 32 * MIB), TRY(map(0, 64 * MIB, 0)), TRY(sbrk(64 * MIB)), SHOW(mprotect(it, 64 * MIB, PROT_WRITE));
  TRY(map(0, 64 * MIB, MAP_SHARED)), set_soft(RLIMIT_AS, 160 * MIB), TRY(map(0, 64 * MIB, MAP_SHARED)), TRY(map(0, MIB, 0));
  TRY(mremap(it, 64 * MIB, 128 * MIB, MREMAP_MAYMOVE));
}

CASE(addresses_do_not_run_out) {
  int count = 0;
  while (count < 500 && !munmap(mmap(0, 1L << 40, 0, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0), 1L << 40)) count++;
  SHOW(count);
}

/* Containers often forbid these calls, so this case accepts that. */
#define HOLDS(...) SHOW((__VA_ARGS__) || is_forbidden)

CASE(numa) {
  long nodes[16] = {0};
  int mode = -1, is_forbidden = syscall(SYS_get_mempolicy, 0, nodes, 1024, 0, 4) && !getenv("HOSTNAME");
  char *it = map(0, 1, 0);
  HOLDS(!syscall(SYS_set_mempolicy, 2, nodes, 1024)), HOLDS(!syscall(SYS_get_mempolicy, &mode, 0, 0, 0, 0) && mode == 2);
  HOLDS(syscall(SYS_set_mempolicy, 0, nodes, 1024) && errno == EINVAL), HOLDS(!syscall(SYS_mbind, it, 1, 3, nodes, 1024, 0));
  HOLDS(!syscall(SYS_get_mempolicy, &mode, 0, 0, it, 2) && mode == 3);
  HOLDS(syscall(SYS_mbind, BAD, 1, 3, nodes, 1024, 0) && errno == EFAULT);
}

/* Random calls on 32 pages, between two that stay. */
CASE(random_calls) {
  char *all = map(0, 34 * PAGE, 0) + PAGE;
  for (int i = 0; i < 200; i++) {
    char *at = all + rand() % 28 * PAGE, pages[33] = "";
    int size = (1 + rand() % 4) * PAGE, kind = rand() % 5;
    if (kind == 0) SHOW(munmap(at, size));
    if (kind == 1) TRY(map(at, size, MAP_FIXED));
    if (kind == 2) TRY(map(at, size, MAP_FIXED_NOREPLACE));
    if (kind == 3) SHOW(mprotect(at, size, rand() % 2 ? PROT_READ : PROT_READ | PROT_WRITE));
    if (kind == 4) TRY(mremap(at, PAGE, size + PAGE, 0));
    for (int page = 0; page < 32 && i % 5 == 0; page++) pages[page] = ".r?w"[is_mapped(all + page * PAGE) + 2 * is_writable(all + page * PAGE)];
    if (*pages) puts(pages);
  }
}

PROGRAM(touches_the_loader) {
  char *loader = (char *)0x600000000000;
  munmap(loader, 1L << 40), mprotect(loader, MIB, 0), madvise(loader, 1L << 40, MADV_DONTNEED), map(loader, MIB, MAP_FIXED);
  mremap(loader, MIB, PAGE, 0), mremap(map(0, MIB, 0), MIB, MIB, MREMAP_MAYMOVE | MREMAP_FIXED, loader);
  puts("alive");
}

/* Reserves 64 GiB, and uses so many MiB for a moment. */
PROGRAM(uses) {
  munmap(memset(map(0, 64L << 30, 0), 1, atol(arguments[2]) * MIB), 64L << 30);
  if (arguments[3]) pause();
}

/* Random sequences of calls about files. No path leaves the working directory. */
#include "files.h"
#include <sys/utsname.h>

#define PICK(...) ({ __typeof__((0, __VA_ARGS__)) all[] = {__VA_ARGS__}; all[random() % (sizeof all / sizeof *all)]; })
#pragma GCC diagnostic ignored "-Wunused-value"

static void draw_path(char *path) {
  strcpy(path, PICK("a", "b", "c", "d", "e"));
  while (random() % 3 == 0 && strlen(path) < 9) strcat(path, PICK("/a", "/b", "//c"));
  if (random() % 12 == 0) strcat(path, PICK("/", "/."));
}

static void show_bytes(int fd, long offset) {
  static unsigned char bytes[20000];
  long length = SHOW(offset < 0 ? read(fd, bytes, 700) : pread(fd, bytes, sizeof bytes, offset));
  unsigned hash = 0;
  for (long i = 0; i < length; i++) hash = hash * 31 + bytes[i];
  printf("  hash %x\n", hash);
}

static int has_slash(const char *path) { return path[strlen(path) - 1] == '/'; }

static int is_no_directory(int at, const char *path) {
  struct stat it;
  return !fstatat(at, strndupa(path, strlen(path) - has_slash(path)), &it, AT_SYMLINK_NOFOLLOW) && !S_ISDIR(it.st_mode);
}

/* Linux 5.15, which the loader is, rejects a slash after a file before it rejects a move onto an ancestor. Kernels with
   start_renaming() check in the other order. Their result is translated; the loader's is not. */
static int move(int at, const char *from, const char *to, int flags) {
  struct utsname kernel;
  int result = renameat2(at, from, AT_FDCWD, to, flags), error = errno;
  if (result && (error == EINVAL || error == ENOTEMPTY) && !uname(&kernel) && atoi(kernel.release) > 5) {
    int moves_file = is_no_directory(at, from), hits_file = flags == RENAME_EXCHANGE ? is_no_directory(AT_FDCWD, to) : moves_file;
    if ((moves_file && has_slash(from)) || (hits_file && has_slash(to))) error = ENOTDIR;
  }
  return errno = error, result;
}

/* The files with which a sequence begins. */
PROGRAM(prepare) {
  mkdir("a", 0755), mkdir("a/a", 0755), put("a/a/b", "deep"), put("a/b", "inner"), put("b", "outer");
  symlink("a/a", "c"), symlink("b", "a/c");
}

/* Takes a seed. With a further argument the files are there already. */
PROGRAM(sequence) {
  static char data[9000];
  int fds[] = {-1, -1, -1, -1};
  if (!arguments[3]) case_prepare();
  srandom(atoi(arguments[2]));
  for (int step = 0; step < 400; step++) {
    char path[32], other[32];
    draw_path(path), draw_path(other), memset(data, step, sizeof data);
    int *fd = &fds[random() % 4], offset = random() % 12000, length = 1 + random() % sizeof data, flags;
    int at = random() % 8 ? AT_FDCWD : *fd, is_directory = S_ISDIR(status_of(*fd).st_mode);
    struct stat it;
    printf("%d: %s %s ", step, path, other);
    switch (random() % 24) {
    case 0 ... 4:
      flags = PICK(O_RDONLY, O_RDONLY, O_WRONLY, O_RDWR);
      flags |= PICK(0, 0, O_CREAT, O_CREAT | O_EXCL, O_CREAT | O_TRUNC, O_APPEND, O_NOFOLLOW, O_DIRECTORY);
      printf("%o ", flags), flags = TRY(openat(at, path, flags, 0666));
      if (flags >= 0) close(*fd), *fd = flags;
      break;
    case 5: SHOW(write(*fd, data, length)); break;
    case 6: SHOW(pwrite(*fd, data, length, offset)); break;
    case 7: show_bytes(*fd, -1), show_bytes(*fd, 0); break;
    case 8: SHOW(is_directory ? 0 : lseek(*fd, offset - 3000, random() % 3)); break;
    case 9: SHOW(ftruncate(*fd, offset)); break;
    case 10: SHOW(truncate(path, offset)); break;
    case 11: SHOW(fallocate(*fd, random() % 2 * (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE), offset, length)); break;
    case 12: SHOW(mkdirat(at, path, 0777)); break;
    case 13 ... 14: SHOW(unlinkat(at, path, random() % 2 * AT_REMOVEDIR)); break;
    case 15 ... 16: printf("%d ", flags = random() % 4 % 3), SHOW(move(at, path, other, flags)); break;
    case 17: SHOW(linkat(at, path, AT_FDCWD, other, random() % 2 * AT_SYMLINK_FOLLOW)); break;
    case 18: SHOW(symlinkat(other, at, path)); break;
    case 19: flags = PICK(0755, 0700, 0700, 0500, 0300, 0600), SHOW(fchmodat(at, path, flags, 0)); break;
    case 20: if (!SHOW(fstatat(at, path, &it, random() % 2 * AT_SYMLINK_NOFOLLOW))) describe(it), SHOW(it.st_ino == status_of(*fd).st_ino); break;
    case 21: SHOW(access(path, random() % 8)), SHOW(readlink(path, data, 99)), describe(status_of(*fd)); break;
    case 22: flags = PICK(LOCK_SH, LOCK_EX, LOCK_UN), SHOW(flock(*fd, flags | LOCK_NB)); break;
    default: list(path), list(".");
    }
  }
  execlp("chmod", "chmod", "-R", "u+rwx", ".", NULL);
}

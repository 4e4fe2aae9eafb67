/* `flock`, and the record locks of processes and of descriptions. */
#include "files.h"

static struct flock found;

static int lock(int fd, int command, int type, long start, long length) {
  found = (struct flock){.l_type = type, .l_start = start, .l_len = length};
  return fcntl(fd, command, &found);
}

CASE(whole_files) {
  put("f", "");
  char *paths[] = {"f", ".", "/proc/self/exe"};
  for (int i = 0; i < 3; i++) {
    int one = open(paths[i], O_RDONLY), other = open(paths[i], O_RDONLY), copy = dup(one);
    IN_CHILD(SHOW(flock(one, LOCK_EX)));
    SHOW(flock(other, LOCK_SH | LOCK_NB)), SHOW(flock(copy, LOCK_SH)), SHOW(flock(other, LOCK_SH));
    close(one), SHOW(flock(other, LOCK_EX | LOCK_NB)), close(copy), SHOW(flock(other, LOCK_EX | LOCK_NB));
    SHOW(flock(other, LOCK_UN)), SHOW(flock(other, 0)), SHOW(flock(99, LOCK_SH));
  }
}

CASE(records) {
  int fd = open("f", O_RDWR | O_CREAT, 0644), reader = open("f", O_RDONLY);
  SHOW(lock(fd, F_SETLK, F_WRLCK, 10, 20)), SHOW(lock(fd, F_SETLK, F_UNLCK, 15, 5)), SHOW(lock(reader, F_SETLK, F_WRLCK, 0, 1));
  IN_CHILD(SHOW(lock(fd, F_GETLK, F_RDLCK, 16, 0)), SHOW(found.l_start), SHOW(found.l_len), SHOW(found.l_pid == getppid()),
    SHOW(lock(fd, F_SETLK, F_RDLCK, 0, 11)), SHOW(lock(fd, F_SETLK, F_WRLCK, 15, 5)));
  SHOW(lock(reader, F_OFD_SETLK, F_RDLCK, 0, 0)), close(dup(fd)), SHOW(lock(reader, F_OFD_SETLKW, F_RDLCK, 0, 0));
  SHOW(lock(fd, F_OFD_GETLK, F_WRLCK, 0, 0)), SHOW(found.l_type), SHOW(found.l_pid + 1);
  SHOW(fcntl(fd, F_SETLK, BAD)), SHOW(lock(fd, F_SETLK, 9, 0, 0)), SHOW(lock(fd, F_SETLK, F_RDLCK, -1, 0));
  int directory = open(".", O_RDONLY);
  SHOW(lock(directory, F_SETLK, F_RDLCK, 0, 0)), SHOW(lock(directory, F_SETLK, F_WRLCK, 0, 0)), SHOW(fcntl(fd, F_GETLEASE));
}

static int take(int how) {
  int fd = open("f", O_RDWR | O_CREAT, 0644);
  return how ? lock(fd, how == 1 ? F_SETLKW : F_OFD_SETLKW, F_WRLCK, 0, 0) : flock(fd, LOCK_EX);
}

CASE(the_death_of_the_holder_ends_a_wait) {
  for (int how = 0, ends[2]; how < 3; how++) {
    char byte;
    pipe(ends);
    if (!fork()) take(how), write(ends[1], "x", 1), usleep(3000), puts("dies"), raise(SIGKILL);
    read(ends[0], &byte, 1), SHOW(take(how)), wait(0), unlink("f");
  }
}

CASE(deadlock) {
  int fd = open("f", O_RDWR | O_CREAT, 0644), ends[2], ended;
  pipe(ends), lock(fd, F_SETLK, F_WRLCK, 0, 1);
  int is_child = !fork();
  if (is_child) lock(fd, F_SETLK, F_WRLCK, 1, 1), write(ends[1], "x", 1);
  else read(ends[0], &ended, 1);
  int is_refused = lock(fd, F_SETLKW, F_WRLCK, !is_child, 1) && errno == EDEADLK;
  lock(fd, F_SETLK, F_UNLCK, 0, 0);
  if (is_child) _exit(is_refused);
  wait(&ended), SHOW(is_refused + WEXITSTATUS(ended));
}

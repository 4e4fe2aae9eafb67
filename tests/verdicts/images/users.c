/* Random sequences of calls about users and permissions. Root runs it in an empty directory, on Linux and in an image. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/fsuid.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define OF_DOCKER 0xa80425fbULL
#define CALL(number, call) case number: errno = 0, printf("%s %d ", #call, (call) < 0 ? errno : 0); break

static unsigned header[2] = {0x20080522, 0}, sets[6];

static unsigned any_id(void) { return (unsigned[]){0, 0, 60001, 60002, -1}[rand() % 5]; }

static void describe(const char *file) {
  unsigned ids[6], groups[2];
  struct stat it = {0};
  struct ucred peer;
  int pair[2];
  getresuid(ids, ids + 1, ids + 2), getresgid(ids + 3, ids + 4, ids + 5), stat(file, &it), syscall(SYS_capget, header, sets);
  socketpair(AF_UNIX, SOCK_STREAM, 0, pair), getsockopt(*pair, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof peer});
  close(pair[0]), close(pair[1]);
  for (int i = 0; i < 6; i++) printf("%d ", ids[i]);
  printf("fs %d %d groups %d peer %d %d ", setfsuid(-1), setfsgid(-1), getgroups(2, groups), peer.uid, peer.gid);
  printf("caps %x %x %x %s %o %d %d\n", sets[0], sets[1], sets[2], file, it.st_mode, it.st_uid, it.st_gid);
}

static void step(void) {
  unsigned a = any_id(), b = any_id(), c = any_id(), mode = rand() & 07777;
  const char *file = (char *[]){"a", "d", "d/a", "d/b"}[rand() % 4];
  printf("%d %d %d %o ", a, b, c, mode);
  switch (rand() % 21) {
    CALL(0, setuid(a)); CALL(1, setreuid(a, b)); CALL(2, setresuid(a, b == -1 ? 0 : b, c)); CALL(3, setfsuid(a));
    CALL(4, setgid(a)); CALL(5, setregid(a, b)); CALL(6, setresgid(a, b == -1 ? 0 : b, c)); CALL(7, setfsgid(a));
    CALL(8, setgroups(mode % 2, &a)); CALL(9, prctl(PR_SET_KEEPCAPS, mode % 2));
    CALL(10, (sets[0] = sets[1], sets[2] = mode & 3, syscall(SYS_capset, header, sets)));
    CALL(11, prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, mode % 2, 0, 0));
    CALL(12, chown(file, a, b)); CALL(13, chmod(file, mode)); CALL(14, mknod(file, mode & 0777, 0));
    CALL(15, open(file, mode % 3)); CALL(16, unlink(file)); CALL(17, rename("d/a", "d/b")); CALL(18, access(file, mode & 7));
    CALL(19, utimensat(AT_FDCWD, file, mode % 2 ? 0 : (struct timespec[2]){0}, 0)); CALL(20, kill(getppid(), 0));
  }
  describe(file);
}

int main(int count, char **words) {
  if (count > 1) return describe("."), 0;
  for (int it = 0; it <= 40; it++) if (!(OF_DOCKER >> it & 1)) prctl(PR_CAPBSET_DROP, it);
  sets[0] = sets[1] = OF_DOCKER, syscall(SYS_capset, header, sets), setgroups(0, 0), umask(0);
  for (int seed = 0; seed < 200; seed++) {
    if (fork()) { wait(0); continue; }
    char name[12];
    sprintf(name, "%d", seed), srand(seed);
    if (mkdir(name, 0777) || chdir(name) || mkdir("d", 01777) || mknod("a", 0640, 0) || mknod("d/a", 0664, 0)) return 1;
    for (int i = 0; i < 25; i++) step();
    setfsgid(getegid()), fflush(stdout);
    return execl("/proc/self/exe", *words, "after exec", NULL);
  }
}

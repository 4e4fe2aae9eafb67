/* Unix sockets. */
#include "sockets.h"

static const int TYPES[] = {SOCK_STREAM, SOCK_DGRAM, SOCK_SEQPACKET};
static int local(int type) { return socket(AF_UNIX, type, 0); }

static Name path(const char *text) {
  Name it = {.un = {AF_UNIX}, .length = sizeof it.un};
  return strcpy(it.un.sun_path, text), it;
}

static int send_control(int s, int type, const void *data, int size) {
  struct cmsghdr control[4] = {{CMSG_LEN(size), SOL_SOCKET, type}};
  memcpy(control + 1, data, size);
  return sendmsg(s, &(struct msghdr){0, 0, &(struct iovec){"ab", 2}, 1, control, CMSG_SPACE(size)}, 0);
}

static int *receive_control(int s, int room, int flags) {
  static struct cmsghdr control[4];
  struct msghdr it = {0, 0, &(struct iovec){buffer, 9}, 1, control, CMSG_LEN(room)};
  SHOW(recvmsg(s, &it, flags)); SHOW(it.msg_flags & MSG_CTRUNC); SHOW(it.msg_controllen);
  return (int *)(control + 1);
}

CASE(unconnected) {
  for (int i = 0; i < 3; i++) {
    int s = local(TYPES[i]);
    SHOW(events(s)); SHOW(give(s, 1)); SHOW(take(s, 1, 0)); SHOW(listen(s, 1)); SHOW(accept(s, 0, 0));
    print_name(own(s)); print_peer(s);
    SHOW(set(s, IPPROTO_TCP, TCP_NODELAY, 1)); SHOW(get(s, SOL_SOCKET, SO_PEERCRED)); SHOW(shutdown(s, SHUT_WR));
  }
}

CASE(vectors) {
  int s[2];
  struct iovec parts[] = {{buffer, 2}, {0, 0}, {buffer + 2, 3}};
  socketpair(AF_UNIX, SOCK_STREAM, 0, s);
  SHOW(pwritev2(s[0], parts, 3, -1, 0)); SHOW(writev(s[0], parts, 1)); SHOW(preadv2(s[1], parts, 3, -1, 0));
  SHOW(readv(s[1], parts, 3)); SHOW(pread(s[1], buffer, 1, 0)); SHOW(syscall(SYS_writev, s[0], buffer, 1025));
}

CASE(paths) {
  int server = local(SOCK_STREAM), s = local(SOCK_STREAM), second = local(SOCK_STREAM | SOCK_NONBLOCK);
  struct stat status;
  creat("file", 0600);
  SHOW(connect_to(s, path("a"))); SHOW(connect_to(s, path("file"))); SHOW(bind_to(s, path("file"))); SHOW(bind_to(s, path("no/a")));
  SHOW(bind_to(server, path("a"))); SHOW(bind_to(server, path("b"))); SHOW(connect_to(s, path("a")));
  SHOW(stat("a", &status)); SHOW(S_ISSOCK(status.st_mode)); SHOW(open("a", O_RDONLY));
  SHOW(listen(server, 0)); SHOW(rename("a", "moved")); SHOW(connect_to(local(SOCK_DGRAM), path("moved")));
  SHOW(bind_to(s, path("client"))); SHOW(connect_to(s, path("moved"))); SHOW(connect_to(second, path("moved")));
  int accepted = accept(server, 0, 0);
  print_peer(s); print_name(own(accepted)); SHOW(connect_to(s, path("moved")));
  close(s); print_peer(accepted);
  SHOW(connect_to(second, path("moved"))); close(server); SHOW(events(second)); SHOW(take(second, 1, 0));
  s = local(SOCK_STREAM);
  SHOW(connect_to(s, path("moved"))); SHOW(bind_to(s, path("moved"))); SHOW(unlink("moved")); SHOW(bind_to(s, path("moved")));
}

CASE(datagrams) {
  int a = local(SOCK_DGRAM | SOCK_NONBLOCK), b = local(SOCK_DGRAM), c = local(SOCK_DGRAM);
  SHOW(bind_to(a, (Name){.un = {AF_UNIX}, .length = 2})); print_name(own(a)); SHOW(bind_to(b, own(a)));
  bind_to(b, path("b"));
  for (int s = b; s <= c; s++) {
    Name from = {.length = sizeof from.un};
    SHOW(send_to(s, 5, own(a))); SHOW(recvfrom(a, buffer, 2, MSG_TRUNC, &from.any, &from.length)); print_name(from);
  }
  SHOW(connect_to(a, path("b"))); SHOW(send_to(c, 1, own(a)));
  set(a, SOL_SOCKET, SO_SNDBUF, 10000); SHOW(give(a, 20000));
  while (give(a, 1) == 1) {}
  SHOW(give(a, 1)); SHOW(events(a));
  while (take(b, 1, 0) == 1) {}
  SHOW(events(a)); close(b); SHOW(give(a, 1)); SHOW(give(a, 1));
}

CASE(credentials) {
  int server = local(SOCK_STREAM), child;
  bind_to(server, path("a")); listen(server, 1); set(server, SOL_SOCKET, SO_PASSCRED, 1);
  if (!(child = fork())) {
    int s = local(SOCK_STREAM);
    connect_to(s, path("a"));
    SHOW(get(s, SOL_SOCKET, SO_PEERCRED) == getppid());
    SHOW(send_control(s, SCM_CREDENTIALS, (int[]){getppid(), getuid(), getgid()}, 12));
    SHOW(send_control(s, SCM_CREDENTIALS, (int[]){getpid(), getuid(), getgid()}, 12));
    exit(0);
  }
  wait(0);
  int s = accept(server, 0, 0), *got = receive_control(s, 12, 0);
  SHOW(got[0] == child); SHOW(got[1] == getuid()); SHOW(get(s, SOL_SOCKET, SO_PEERCRED) == child);
}

CASE(rights) {
  for (int i = 0, s[2], p[2], t[2]; i < 3; i++) {
    socketpair(AF_UNIX, TYPES[i], 0, s);
    SHOW(send_control(s[0], SCM_RIGHTS, (int[]){99}, 4));
    if (!fork()) {
      tcp_pair(t); give(t[0], 7);
      send_control(s[0], SCM_RIGHTS, (int[]){t[1], 1, creat("file", 0600)}, 12); give(s[0], 1);
      exit(0);
    }
    wait(0);
    SHOW(close(*receive_control(s[1], 4, MSG_PEEK)));
    int *got = receive_control(s[1], 12, MSG_CMSG_CLOEXEC);
    SHOW(got[0]); SHOW(got[2]); SHOW(fcntl(got[0], F_GETFD)); SHOW(read(got[0], buffer, 9)); SHOW(read(got[0], buffer, 9));
    SHOW(write(got[1], "passed\n", 7)); SHOW(write(got[2], "abc", 3)); SHOW(fsync(got[2])); SHOW(take(s[1], 9, 0));
    SHOW(read(open("file", O_RDONLY), buffer, 9));
    for (int reads = 1; reads >= 0; reads--) {
      pipe(p); socketpair(AF_UNIX, SOCK_STREAM, 0, t);
      send_control(s[0], SCM_RIGHTS, (int[]){p[1], t[1]}, 8); close(p[1]); close(t[1]);
      SHOW(events(p[0])); SHOW(events(t[0]));
      SHOW(reads ? take(s[1], 9, 0) : close(s[1])); SHOW(events(p[0])); SHOW(events(t[0]));
    }
  }
}

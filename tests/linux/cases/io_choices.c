/* Programs for `io.rs`, which run only in the loader: what the seed chooses, and connections with a peer that the test plays. */
#include "sockets.h"

static int dial(void) { int s = tcp(); return connect_to(s, ip("127.0.0.1", 9092)) ?: s; }
static int dialed;
static void *reader(void *unused) { return SHOW(read(dialed, buffer, 9)), unused; }

PROGRAM(event_order) {
  struct epoll_event got[3];
  int epoll = epoll_create1(0);
  for (int i = 0; i < 3; i++) watch(epoll, EPOLL_CTL_ADD, tcp(), EPOLLOUT);
  epoll_wait(epoll, got, 3, 0), SHOW(got[0].data.fd);
}

PROGRAM(shared_port) {
  int s[2];
  for (int i = 0; i < 2; i++) {
    set(s[i] = socket(AF_INET6, SOCK_STREAM, 0), SOL_SOCKET, SO_REUSEPORT, 1);
    bind_to(s[i], ip("::", 9092)), listen(s[i], 1);
  }
  dial(), printf("%d %d\n", events(s[0]), events(s[1]));
}

/* After a short read or write it waits for an edge. */
PROGRAM(short_transfers) {
  int s[2], epolls[2], is_short[2] = {0};
  tcp_pair(s);
  for (int i = 0; i < 2; i++) watch(epolls[i] = epoll_create1(0), EPOLL_CTL_ADD, s[i], EPOLLET | (i ? EPOLLIN : EPOLLOUT));
  for (int round = 0; round < 200; round++) {
    int i = round % 2, left = 100000;
    epoll_wait(epolls[i], (void *)buffer, 1, 0);
    while ((left -= i ? take(s[1], left, 0) : give(s[0], left))) is_short[i] = epoll_wait(epolls[i], (void *)buffer, 1, -1);
  }
  printf("%d %d\n", is_short[0], is_short[1]);
}

PROGRAM(close_during_read) {
  int s[2];
  pthread_t thread;
  tcp_pair(s), dialed = s[0];
  pthread_create(&thread, 0, reader, 0), sleep(1), close(s[0]), sleep(1);
  give(s[1], 3), pthread_join(thread, 0);
  SHOW(take(s[1], 1, 0));
}

PROGRAM(connect_to_path) {
  Name it = {.un = {AF_UNIX}, .length = sizeof it.un};
  strcpy(it.un.sun_path, arguments[2]);
  SHOW(connect_to(socket(AF_UNIX, SOCK_STREAM, 0), it));
}

PROGRAM(dual_stack) {
  connect_to(socket(AF_INET6, SOCK_STREAM, 0), ip(arguments[2], 9092));
}

PROGRAM(sender) {
  int s = dial();
  set(s, IPPROTO_TCP, TCP_USER_TIMEOUT, atoi(arguments[2]));
  SHOW(write(s, buffer, sizeof buffer) == sizeof buffer);
  SHOW(give(s, 0));
}

PROGRAM(keepalive) {
  set(dialed = dial(), SOL_SOCKET, SO_KEEPALIVE, 1);
  set(dialed, IPPROTO_TCP, TCP_KEEPIDLE, 5), set(dialed, IPPROTO_TCP, TCP_KEEPINTVL, 2), set(dialed, IPPROTO_TCP, TCP_KEEPCNT, 3);
  reader(0);
}

PROGRAM(late_reader) {
  int s = dial();
  sleep(10);
  SHOW(recv(s, buffer, sizeof buffer, MSG_WAITALL));
}

/* A random sequence of calls on pipes, sockets and an epoll. The argument is its seed. */
#include "sockets.h"

enum { PAIRS = 3, PIPE = 0, STREAM, DATAGRAM, PACKETS, TCP, KINDS };
static struct { int kind, ends[2]; } pairs[PAIRS];
static int draw(int below) { return random() % below; }
static int by_descriptor(const void *a, const void *b) {
  return ((const struct epoll_event *)a)->data.fd - ((const struct epoll_event *)b)->data.fd;
}

/* Waits until the peer has taken or rejected what a TCP socket has sent. */
static void settle(int s, int peer) {
  while (state(s) != TCP_CLOSE && ask(s, SIOCOUTQ) > 0) set(peer, IPPROTO_TCP, TCP_QUICKACK, 1), usleep(100);
}

PROGRAM(run) {
  int epoll = epoll_create1(0);
  srandom(atoi(arguments[2]));
  signal(SIGPIPE, SIG_IGN);
  memset(pairs, -1, sizeof pairs);
  for (int step = 0; step < 400; step++) {
    int nth = draw(PAIRS), side = draw(2), *ends = pairs[nth].ends;
    if (ends[0] < 0 && ends[1] < 0) {
      int kind = pairs[nth].kind = draw(KINDS);
      if (kind == PIPE) pipe(ends);
      else if (kind == TCP) tcp_pair(ends);
      else socketpair(AF_UNIX, kind == STREAM ? SOCK_STREAM : kind == DATAGRAM ? SOCK_DGRAM : SOCK_SEQPACKET, 0, ends);
      for (int i = 0; i < 2; i++) fcntl(ends[i], F_SETFL, O_NONBLOCK);
    }
    side ^= ends[side] < 0;
    int s = ends[side], peer = ends[!side], kind = pairs[nth].kind, size = 1 + draw(kind == PIPE ? 9000 : 300), value;
    printf("kind %d, descriptor %d, peer %d, size %d: ", kind, s, peer, size);
    /* Kernels differ in which error comes first for a datagram without a peer. */
    switch (kind == DATAGRAM && peer < 0 ? 5 + draw(19) : draw(24)) {
    case 0 ... 4: SHOW(write(s, memset(buffer, step, size), size)); break;
    case 5 ... 8: if ((value = SHOW(read(s, buffer, size))) > 0) printf("%d to %d\n", buffer[0], buffer[value - 1]); break;
    case 9: SHOW(take(s, size, MSG_PEEK)); break;
    case 10: SHOW(ask(s, FIONREAD)); break;
    case 11 ... 13: SHOW(events(s)); break;
    case 14: SHOW(get(s, SOL_SOCKET, SO_ERROR)); break;
    case 15: SHOW(shutdown(s, size % 3)); break;
    case 16:
      value = kind == TCP && state(s) != TCP_CLOSE && ask(s, FIONREAD) > 0;
      SHOW(close(s));
      if (kind == TCP && peer >= 0) await(peer, value ? 0 : POLLRDHUP);
      ends[side] = s = -1;
      break;
    case 17 ... 20:
      value = (int[]){EPOLLIN, EPOLLOUT, EPOLLIN | EPOLLOUT | EPOLLRDHUP}[draw(3)];
      value |= (int[]){0, EPOLLET, EPOLLET, EPOLLONESHOT}[draw(4)];
      printf("%x ", value), SHOW(watch(epoll, 1 + size % 4 % 3, s, value));
      break;
    default: {
      struct epoll_event got[2 * PAIRS];
      qsort(got, value = epoll_wait(epoll, got, 2 * PAIRS, 0), sizeof *got, by_descriptor);
      for (int i = 0; i < value; i++) printf("%d has %x, ", got[i].data.fd, got[i].events);
      puts("epoll_wait");
    }
    }
    if (kind == TCP && s >= 0) settle(s, peer);
  }
}

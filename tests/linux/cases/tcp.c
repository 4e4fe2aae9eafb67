/* TCP on the loopback interface. */
#include "sockets.h"

static void probe(int s) {
  SHOW(events(s)); SHOW(ask(s, FIONREAD));
  print_peer(s);
  SHOW(take(s, 9, 0)); SHOW(take(s, 9, 0)); SHOW(take(s, 9, 0)); SHOW(give(s, 1));
}

CASE(bad_arguments) {
  int ends[2], s = tcp();
  Name name = ip("127.0.0.1", 0);
  SHOW(socket(999, SOCK_STREAM, 0)); SHOW(socket(AF_INET, 15, 0)); SHOW(socket(AF_INET, SOCK_STREAM | 64, 0));
  SHOW(socket(AF_INET, SOCK_STREAM, IPPROTO_UDP)); SHOW(socket(AF_UNIX, SOCK_RDM, 0));
  SHOW(socketpair(AF_INET, SOCK_STREAM, 0, ends)); SHOW(socketpair(AF_UNIX, SOCK_STREAM, 0, BAD));
  SHOW(bind(s, BAD, 16)); SHOW(bind(s, &name.any, 8)); SHOW(bind(s, &name.any, -1)); SHOW(bind_to(s, ip("::1", 0)));
  SHOW(connect(s, BAD, 16)); SHOW(listen(0, 1)); SHOW(listen(99, 1)); SHOW(shutdown(s, 3));
  SHOW(getsockname(s, BAD, &name.length)); SHOW(getsockname(s, &name.any, BAD));
  name.length = 2;
  SHOW(getsockname(s, &name.any, &name.length)); SHOW(name.length);
  SHOW(accept(s, 0, 0)); SHOW(accept4(listener(), 0, 0, 1)); SHOW(lseek(s, 0, SEEK_SET)); SHOW(isatty(s));
  SHOW(sendmsg(s, BAD, 0)); SHOW(recvmsg(s, BAD, 0)); SHOW(ioctl(s, FIONREAD, BAD));
  tcp_pair(ends);
  SHOW(write(ends[0], BAD, 1)); SHOW(give(ends[0], 3)); SHOW(read(ends[1], BAD, 3)); SHOW(take(ends[1], 9, 0));
  SHOW(read(ends[1], buffer, 0)); SHOW(take(ends[1], 0, 0)); SHOW(take(ends[1], 1, MSG_ERRQUEUE)); SHOW(dup(0));
}

CASE(unconnected) {
  int s = tcp(), server = listener();
  print_name(own(s)); probe(s); SHOW(state(s));
  SHOW(shutdown(s, SHUT_RDWR)); probe(s);
  probe(server); SHOW(state(server)); SHOW(get(server, SOL_SOCKET, SO_ACCEPTCONN));
  SHOW(connect_to(server, own(server))); SHOW(bind_to(server, ip("127.0.0.1", 0)));
  SHOW(shutdown(server, SHUT_WR)); SHOW(events(server));
  SHOW(shutdown(server, SHUT_RD)); SHOW(events(server)); SHOW(accept(server, 0, 0));
}

CASE(connecting) {
  int server = bound("127.0.0.1", SOCK_STREAM), s = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
  SHOW(connect_to(tcp(), own(server))); SHOW(connect_to(s, own(server)));
  await(s, POLLOUT);
  SHOW(events(s)); SHOW(get(s, SOL_SOCKET, SO_ERROR)); probe(s); SHOW(connect_to(s, own(server)));
  listen(server, 1);
  SHOW(connect_to(s, own(server)));
  await(s, POLLOUT);
  SHOW(connect_to(s, own(server))); SHOW(connect_to(s, own(server))); SHOW(listen(s, 1)); SHOW(state(s));
  Name from = {.length = sizeof from.un};
  int accepted = SHOW(accept4(server, &from.any, &from.length, SOCK_NONBLOCK | SOCK_CLOEXEC));
  print_name(from);
  SHOW(ntohs(from.v4.sin_port) == port(s)); SHOW(fcntl(accepted, F_GETFL)); SHOW(fcntl(accepted, F_GETFD));
  SHOW(connect_to(s, (Name){.length = 16})); SHOW(read(s, buffer, 1));
  await(accepted, 0); probe(accepted);
}

CASE(endings) {
  enum { CLOSE, UNREAD, LINGER, HALF, BOTH };
  for (int how = CLOSE, s[2]; how <= BOTH; how++) {
    tcp_pair(s);
    give(s[0], 3); await(s[1], POLLIN);
    if (how == UNREAD) give(s[1], 1), await(s[0], POLLIN);
    if (how == LINGER) setsockopt(s[0], SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, 8);
    SHOW(how < HALF ? close(s[0]) : shutdown(s[0], how == HALF ? SHUT_WR : SHUT_RDWR));
    await(s[1], POLLRDHUP);
    SHOW(state(s[1])); probe(s[1]);
    if (how == HALF) shutdown(s[1], SHUT_WR), await(s[0], 0), probe(s[0]);
    else await(s[1], 0), SHOW(state(s[1])), probe(s[1]);
  }
}

CASE(sigpipe) {
  int status;
  if (!fork()) exit(write(tcp(), "x", 1));
  wait(&status); SHOW(status);
}

CASE(backlog) {
  int server = listener(), connected = 0, s;
  listen(server, 100);
  for (int i = 0; i < 101; i++) connected += !connect_to(s = tcp(), own(server));
  SHOW(connected);
  struct tcp_info info = {0};
  while (info.tcpi_unacked < 101) getsockopt(server, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof info});
  int late = tcp();
  setsockopt(late, SOL_SOCKET, SO_SNDTIMEO, &(struct timeval){0, 10000}, 16);
  SHOW(connect_to(late, own(server))); SHOW(state(late)); SHOW(info.tcpi_sacked); probe(late);
  close(late); close(server);
  SHOW(read(s, buffer, 1));
}

CASE(reuse) {
  int options[] = {SO_KEEPALIVE, SO_REUSEADDR, SO_REUSEPORT};
  for (int i = 0; i < 18; i++) {
    int type = i < 9 ? SOCK_STREAM : SOCK_DGRAM, a = bound("127.0.0.1", type), b = socket(AF_INET, type, 0);
    set(a, SOL_SOCKET, options[i % 3], 1); set(b, SOL_SOCKET, options[i / 3 % 3], 1);
    if (!SHOW(bind_to(b, own(a)))) SHOW(listen(a, 1)), SHOW(listen(b, 1));
  }
}

CASE(time_wait) {
  for (int reuses = 0; reuses < 2; reuses++) {
    int server = listener(), client = tcp(), again = tcp();
    Name name = own(server);
    set(server, SOL_SOCKET, SO_REUSEADDR, reuses); set(again, SOL_SOCKET, SO_REUSEADDR, reuses);
    connect_to(client, name);
    close(accept(server, 0, 0)); await(client, POLLIN); close(client); close(server);
    SHOW(bind_to(again, name));
  }
}

CASE(options) {
  int s = tcp(), values[] = {1, 0, 4, 100, 40000, -2};
  int all[][12] = {
      {SOL_SOCKET, SO_REUSEADDR, SO_REUSEPORT, SO_KEEPALIVE, SO_BROADCAST, SO_OOBINLINE, SO_DONTROUTE, SO_TIMESTAMP},
      {SOL_SOCKET, SO_TYPE, SO_DOMAIN, SO_PROTOCOL, SO_ERROR, SO_SNDLOWAT, SO_DEBUG, SO_MARK, SO_INCOMING_CPU, 999},
      {IPPROTO_TCP, TCP_NODELAY, TCP_CORK, TCP_KEEPIDLE, TCP_KEEPINTVL, TCP_KEEPCNT, TCP_SYNCNT, TCP_USER_TIMEOUT},
      {IPPROTO_TCP, TCP_MAXSEG, TCP_QUICKACK, TCP_NOTSENT_LOWAT},
      {IPPROTO_IP, IP_TTL, IP_PKTINFO, IP_RECVERR, IP_FREEBIND, IP_MTU_DISCOVER, IP_BIND_ADDRESS_NO_PORT},
      {IPPROTO_IPV6, IPV6_V6ONLY}};
  for (int row = 0; row < 6; row++)
    for (int level = all[row][0], *name = all[row] + 1; *name; name++) {
      printf("%d/%d:", level, *name);
      for (int i = 0; i < 6; i++) {
        int error = set(s, level, *name, values[i]) ? errno : 0;
        printf(" %d,%d", error, get(s, level, *name));
      }
      puts("");
    }
  for (int name = SO_SNDBUF; name <= SO_RCVBUF; name++)
    for (int size = 1; size < 20000; size *= 100) set(s, SOL_SOCKET, name, size), SHOW(get(s, SOL_SOCKET, name));
  SHOW(setsockopt(s, SOL_SOCKET, SO_KEEPALIVE, values, 1)); SHOW(setsockopt(s, SOL_SOCKET, SO_KEEPALIVE, BAD, 4));
  SHOW(getsockopt(s, SOL_SOCKET, SO_TYPE, values, BAD)); SHOW(set(s, SOL_SOCKET, SO_LINGER, 1));
  SHOW(setsockopt(s, IPPROTO_TCP, TCP_CONGESTION, "reno", 4)); SHOW(get(s, IPPROTO_TCP, TCP_CONGESTION));
  SHOW(setsockopt(s, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){0, 1000000}, 16));
  SHOW(setsockopt(s, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){7}, 16)); SHOW(get(s, SOL_SOCKET, SO_RCVTIMEO));
  int server = listener();
  set(server, IPPROTO_TCP, TCP_NODELAY, 1); connect_to(tcp(), own(server));
  SHOW(get(accept(server, 0, 0), IPPROTO_TCP, TCP_NODELAY));
}

CASE(receive_flags) {
  int s[2];
  tcp_pair(s);
  send(s[0], "abcde", 5, MSG_OOB); send(s[0], "fgh", 3, 0);
  await(s[1], POLLPRI);
  SHOW(take(s[1], 2, MSG_PEEK)); SHOW(take(s[1], 1, MSG_TRUNC)); SHOW(ask(s[1], SIOCATMARK)); SHOW(ask(s[1], FIONREAD));
  SHOW(take(s[1], 9, 0)); puts(buffer); SHOW(ask(s[1], SIOCATMARK));
  SHOW(take(s[1], 9, MSG_OOB)); puts(buffer); SHOW(take(s[1], 9, MSG_OOB));
  SHOW(read(s[1], buffer, 1)); puts(buffer);
  set(s[1], SOL_SOCKET, SO_RCVLOWAT, 3); SHOW(events(s[1]));
  setsockopt(s[1], SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){0, 5000}, 16);
  SHOW(read(s[1], buffer, 9)); SHOW(read(s[1], buffer, 9));
  give(s[0], 4); await(s[1], POLLIN); SHOW(recv(s[1], buffer, 9, MSG_WAITALL));
}

CASE(backpressure) {
  int s[2], epoll = epoll_create(1);
  long sent = 0, part;
  tcp_pair(s);
  set(s[0], SOL_SOCKET, SO_SNDBUF, 100000);
  watch(epoll, EPOLL_CTL_ADD, s[0], EPOLLOUT | EPOLLET);
  SHOW(epoll_wait(epoll, (void *)buffer, 1, -1));
  while (sent < 1 << 26 && (part = give(s[0], 100000)) > 0) sent += part;
  SHOW(sent < 1 << 26); SHOW(ask(s[0], SIOCOUTQ) > 0);
  if (!fork()) {
    close(s[0]);
    while ((part = recv(s[1], buffer, 300000, MSG_WAITALL)) > 0) sent -= part;
    exit(sent != -sizeof buffer);
  }
  SHOW(epoll_wait(epoll, (void *)buffer, 1, -1)); SHOW(write(s[0], buffer, sizeof buffer));
  setsockopt(s[0], SOL_SOCKET, SO_LINGER, &(struct linger){1, 100}, 8);
  SHOW(close(s[0])); wait(s); SHOW(s[0]);
}

CASE(killed_peer) {
  int s[2];
  tcp_pair(s);
  int child = fork();
  if (!child) pause();
  close(s[1]); SHOW(events(s[0]));
  kill(child, SIGKILL); wait(0);
  SHOW(read(s[0], buffer, 1));
}

CASE(ipv6) {
  needs_ipv6();
  const char *pairs[][2] = {{"::1", "::1"}, {"::ffff:127.0.0.1", "127.0.0.1"}, {"127.0.0.1", "::ffff:127.0.0.1"}};
  for (int i = 0; i < 3; i++) {
    int s[2];
    for (int k = 0; k < 2; k++) set(s[k] = socket(ip(pairs[i][k], 0).any.sa_family, SOCK_STREAM, 0), IPPROTO_IPV6, IPV6_V6ONLY, 0);
    SHOW(bind_to(s[0], ip(pairs[i][0], 0))); listen(s[0], 1);
    SHOW(get(s[0], IPPROTO_IPV6, IPV6_V6ONLY)); SHOW(set(s[0], IPPROTO_IPV6, IPV6_V6ONLY, 1));
    SHOW(connect_to(s[1], ip(pairs[i][1], port(s[0]))));
    print_name(own(s[1])); print_peer(s[1]); print_peer(accept(s[0], 0, 0));
  }
  for (int only = 0; only < 2; only++) {
    int v4 = listener(), s = socket(AF_INET6, SOCK_STREAM, 0);
    set(s, IPPROTO_IPV6, IPV6_V6ONLY, only);
    SHOW(bind_to(s, own(v4))); SHOW(bind_to(s, ip("::", port(v4)))); SHOW(connect_to(s, ip("::ffff:127.0.0.1", port(v4))));
  }
}

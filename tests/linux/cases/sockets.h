/* What the cases about sockets share. Every address is a loopback address with a port of the case's own. */
#include "case.h"
#include <arpa/inet.h>
#include <linux/sockios.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stddef.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <sys/un.h>

static char buffer[1 << 20] __attribute__((unused));

/* The numbers of new descriptors must not depend on what the test has inherited. */
__attribute__((constructor)) static void close_inherited(void) { close_range(3, ~0U, 0); }

typedef struct {
  union { struct sockaddr any; struct sockaddr_in v4; struct sockaddr_in6 v6; struct sockaddr_un un; };
  socklen_t length;
} Name;

static inline Name ip(const char *text, int port) {
  Name it = {.un = {AF_INET}, .length = sizeof it.v4};
  if (inet_pton(AF_INET6, text, &it.v6.sin6_addr)) it.any.sa_family = AF_INET6, it.length = sizeof it.v6;
  else inet_pton(AF_INET, text, &it.v4.sin_addr);
  it.v4.sin_port = htons(port);
  return it;
}

static inline Name own(int s) { Name it = {.length = sizeof it.un}; getsockname(s, &it.any, &it.length); return it; }
static inline int port(int s) { return ntohs(own(s).v4.sin_port); }
static inline int bind_to(int s, Name it) { return bind(s, &it.any, it.length); }
static inline int connect_to(int s, Name it) { return connect(s, &it.any, it.length); }
static inline int send_to(int s, int size, Name it) { return sendto(s, buffer, size, 0, &it.any, it.length); }
static inline int take(int s, int size, int flags) { return recv(s, buffer, size, flags | MSG_DONTWAIT); }
static inline int give(int s, int size) { return send(s, buffer, size, MSG_DONTWAIT | MSG_NOSIGNAL); }
static inline int set(int s, int level, int name, int value) { return setsockopt(s, level, name, &value, 4); }
static inline int ask(int s, int request) { int it; return ioctl(s, request, &it) ?: it; }
static inline int tcp(void) { return socket(AF_INET, SOCK_STREAM, 0); }
static inline void await(int s, int events) { poll(&(struct pollfd){s, events}, 1, -1); }

static inline int get(int s, int level, int name) {
  int it = 0;
  return getsockopt(s, level, name, &it, &(socklen_t){4}) ?: it;
}

static inline int state(int s) { return get(s, IPPROTO_TCP, TCP_INFO) & 255; }

static inline int events(int s) {
  struct pollfd it = {s, POLLIN | POLLOUT | POLLPRI | POLLRDHUP};
  return poll(&it, 1, 0), it.revents;
}

static inline int watch(int epoll, int operation, int s, unsigned events) {
  return epoll_ctl(epoll, operation, s, &(struct epoll_event){events, {.fd = s}});
}

static inline void print_name(Name it) {
  char text[108] = "";
  int family = it.any.sa_family;
  if (family == AF_UNIX) strcpy(text, it.un.sun_path);
  else inet_ntop(family, family == AF_INET ? (void *)&it.v4.sin_addr : &it.v6.sin6_addr, text, sizeof text);
  printf("family %d, length %d, %s\n", family, it.length, text);
}

static inline void print_peer(int s) {
  Name it = {.length = sizeof it.un};
  if (!SHOW(getpeername(s, &it.any, &it.length))) print_name(it);
}

static inline int bound(const char *address, int type) {
  int s = socket(ip(address, 0).any.sa_family, type, 0);
  return bind_to(s, ip(address, 0)) ?: s;
}

static inline int listener(void) { int s = bound("127.0.0.1", SOCK_STREAM); return listen(s, 16) ?: s; }

static inline void tcp_pair(int ends[2]) {
  int server = listener();
  connect_to(ends[0] = tcp(), own(server));
  ends[1] = accept(server, 0, 0);
  close(server);
  for (int i = 0; i < 2; i++) set(ends[i], IPPROTO_TCP, TCP_NODELAY, 1);
}

static inline void needs_ipv6(void) {
  if (close(bound("::1", SOCK_DGRAM))) puts("skipped: this machine has no IPv6 loopback"), exit(0);
}

/* UDP on the loopback interface, and what describes the interfaces. */
#include "sockets.h"
#include <ifaddrs.h>
#include <linux/rtnetlink.h>
#include <net/if.h>

static void print_message(int s, int room, int control_room, int flags) {
  long control[32];
  Name from = {0};
  struct msghdr it = {&from, sizeof from.un, &(struct iovec){buffer, room}, 1, control, control_room};
  SHOW(recvmsg(s, &it, flags)); SHOW(it.msg_flags); SHOW(it.msg_controllen);
  from.length = it.msg_namelen, print_name(from);
  for (struct cmsghdr *c = CMSG_FIRSTHDR(&it); c; c = CMSG_NXTHDR(&it, c)) {
    printf("control %d/%d of %zu:", c->cmsg_level, c->cmsg_type, c->cmsg_len);
    for (int i = 0; c->cmsg_level != SOL_SOCKET && CMSG_LEN(i) < c->cmsg_len; i++) printf(" %d", CMSG_DATA(c)[i]);
    puts("");
  }
}

CASE(datagrams) {
  int a = bound("127.0.0.2", SOCK_DGRAM), b = bound("127.0.0.1", SOCK_DGRAM);
  SHOW(events(a)); SHOW(give(a, 1)); SHOW(take(a, 1, 0)); SHOW(accept(a, 0, 0)); print_peer(a);
  SHOW(send_to(a, 65508, own(b)));
  SHOW(send_to(a, 65507, own(b))); await(b, POLLIN); SHOW(ask(b, FIONREAD));
  print_message(b, 4, 0, MSG_PEEK | MSG_TRUNC); print_message(b, 4, 0, 0);
  SHOW(send_to(a, 0, own(b))); print_message(b, 4, 0, 0);
  SHOW(connect_to(a, own(b))); print_peer(a); SHOW(send(a, "x", 1, MSG_OOB));
  SHOW(shutdown(a, SHUT_RDWR)); SHOW(events(a)); SHOW(write(a, "x", 1)); SHOW(read(a, buffer, 1)); SHOW(take(a, 1, 0));
  SHOW(connect_to(a, (Name){.length = 16})); print_peer(a); SHOW(port(a));
}

CASE(refused) {
  int a = bound("127.0.0.1", SOCK_DGRAM), deaf = bound("127.0.0.1", SOCK_DGRAM);
  connect_to(deaf, own(deaf)); connect_to(a, own(deaf));
  SHOW(give(a, 1)); SHOW(read(a, buffer, 1));
  SHOW(give(a, 1)); await(a, 0); SHOW(events(a)); SHOW(give(a, 1));
  set(a, IPPROTO_IP, IP_RECVERR, 1);
  SHOW(give(a, 3)); SHOW(read(a, buffer, 1)); SHOW(events(a));
  print_message(a, 9, 256, MSG_ERRQUEUE); SHOW(events(a));
}

static void controls(const char *address, int level, const int names[5]) {
  int s = bound(address, SOCK_DGRAM);
  for (int i = 0; i < 5; i++) SHOW(set(s, level, names[i], 8));
  set(s, SOL_SOCKET, SO_TIMESTAMP, 1);
  for (int room = 0; room < 140; room += 13) send_to(s, 1, own(s)), print_message(s, 9, room, 0);
}

CASE(controls) { controls("127.0.0.1", IPPROTO_IP, (int[]){IP_PKTINFO, IP_RECVTTL, IP_RECVTOS, IP_TTL, IP_TOS}); }

CASE(ipv6_controls) {
  needs_ipv6();
  controls("::1", IPPROTO_IPV6, (int[]){IPV6_RECVPKTINFO, IPV6_RECVHOPLIMIT, IPV6_RECVTCLASS, IPV6_UNICAST_HOPS, IPV6_TCLASS});
}

CASE(several_messages) {
  int s = bound("127.0.0.1", SOCK_DGRAM);
  struct mmsghdr list[4] = {0};
  struct iovec part = {buffer, 5};
  for (int i = 0; i < 4; i++) list[i].msg_hdr = (struct msghdr){.msg_iov = &part, 1};
  connect_to(s, own(s));
  SHOW(sendmmsg(s, list, 4, 0)); SHOW(list[3].msg_len); SHOW(sendmmsg(s, BAD, 1, 0));
  part.iov_len = 2;
  SHOW(recvmmsg(s, list, 2, 0, 0)); SHOW(list[1].msg_len); SHOW(list[1].msg_hdr.msg_flags);
  SHOW(recvmmsg(s, list, 4, 0, &(struct timespec){0})); SHOW(recvmmsg(s, list, 4, MSG_WAITFORONE, 0));
  SHOW(recvmmsg(s, list, 4, MSG_DONTWAIT, 0)); SHOW(recvmmsg(s, list, 4, 0, BAD));
}

CASE(interfaces) {
  struct ifaddrs *it;
  SHOW(getifaddrs(&it));
  for (int shown = 0; it && shown < 2; it = it->ifa_next)
    if (!strcmp(it->ifa_name, "lo")) shown++, printf("%d %x %x\n", it->ifa_addr->sa_family, it->ifa_flags, ((int *)it->ifa_addr)[1]);
  int s = tcp(), requests[] = {SIOCGIFINDEX, SIOCGIFFLAGS, SIOCGIFADDR, SIOCGIFDSTADDR, SIOCGIFBRDADDR, SIOCGIFNETMASK, SIOCGIFMTU, SIOCGIFHWADDR, SIOCGIFMETRIC, SIOCGIFMAP};
  for (int i = 0; i < 10; i++) {
    struct ifreq lo = {.ifr_name = "lo"}, none = {.ifr_name = "none"};
    SHOW(ioctl(s, requests[i], &lo)); SHOW(lo.ifr_data); SHOW(ioctl(s, requests[i], &none)); SHOW(ioctl(s, requests[i], BAD));
  }
  struct ifconf list = {50, {buffer}};
  SHOW(ioctl(s, SIOCGIFCONF, &list)); SHOW(list.ifc_len); puts(buffer); puts(if_indextoname(1, buffer + 99));
}

CASE(netlink) {
  int s = socket(AF_NETLINK, SOCK_RAW, NETLINK_ROUTE);
  struct { struct nlmsghdr header; struct ifinfomsg link; } request = {{32, RTM_GETLINK, NLM_F_REQUEST, 7}}, answer;
  for (int index = 1; index < 1 << 30; index += 1 << 29) {
    request.link.ifi_index = index;
    SHOW(write(s, &request, 32)); SHOW(read(s, &answer, 32));
    SHOW(answer.header.nlmsg_type); SHOW(answer.header.nlmsg_seq); SHOW(answer.link.ifi_type); SHOW(answer.link.ifi_flags);
  }
  SHOW(take(s, 1, 0)); SHOW(own(s).length); SHOW(listen(s, 1)); print_peer(s);
}

CASE(proc_net) {
  int sockets[] = {listener(), bound("127.0.0.1", SOCK_DGRAM)};
  for (int i = 0; i < 2; i++) {
    struct stat status;
    unsigned long host, number, state, inode;
    FILE *file = fopen(i ? "/proc/self/net/udp" : "/proc/net/tcp", "r");
    fstat(sockets[i], &status); SHOW(status.st_mode);
    while (fgets(buffer, 999, file))
      if (sscanf(buffer, "%*d: %lx:%lx %*s %lx %*s %*s %*s %*d %*d %lu", &host, &number, &state, &inode) == 4 && inode == status.st_ino) {
        SHOW(host); SHOW(number == port(sockets[i])); SHOW(state);
        break;
      }
  }
  const char *starts[] = {"/proc/net/dev", "/proc/net/route", "/proc/net/unix"};
  for (int i = 0; i < 3; i++) puts(fgets(buffer, 999, fopen(starts[i], "r")));
}

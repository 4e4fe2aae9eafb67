/* Descriptors, pipes, eventfd, splice, and the calls that wait for several descriptors. */
#include "sockets.h"
#include <sys/eventfd.h>
#include <sys/sendfile.h>

static int p[2], q[2], s[2];

CASE(copies) {
  SHOW(X86_OR(syscall(SYS_pipe, BAD), pipe(BAD))); SHOW(pipe2(p, 1)); SHOW(X86_OR(syscall(SYS_pipe, p), pipe(p))); SHOW(p[1]);
  SHOW(dup(99)); SHOW(dup2(99, 99)); SHOW(dup2(p[0], p[0])); SHOW(dup3(p[0], p[0], 0)); SHOW(dup2(p[0], -1));
  SHOW(dup3(p[0], 20, O_CLOEXEC)); SHOW(fcntl(20, F_GETFD)); SHOW(fcntl(20, F_DUPFD, 20)); SHOW(fcntl(21, F_GETFD));
  SHOW(fcntl(20, F_DUPFD_CLOEXEC, -1)); SHOW(fcntl(20, 9999)); SHOW(ioctl(20, FIONCLEX)); SHOW(fcntl(20, F_GETFD));
  SHOW(ioctl(20, FIONBIO, &(int){1})); SHOW(fcntl(p[0], F_GETFL)); SHOW(ioctl(20, FIONBIO, BAD)); SHOW(ioctl(20, FIOCLEX));
  SHOW(ioctl(20, TIOCGWINSZ, buffer)); SHOW(close_range(5, 4, 0)); SHOW(close_range(20, 30, 1));
  SHOW(close_range(21, ~0U, CLOSE_RANGE_CLOEXEC)); SHOW(fcntl(21, F_GETFD)); SHOW(close_range(20, ~0U, 0)); SHOW(close(21));
}

CASE(pipes) {
  pipe2(p, O_NONBLOCK);
  SHOW(read(p[1], buffer, 1)); SHOW(write(p[0], buffer, 1)); SHOW(write(p[1], BAD, 1)); SHOW(readv(p[0], BAD, 1));
  pipe2(p, O_NONBLOCK);
  SHOW(fcntl(p[0], F_SETPIPE_SZ, 5000)); SHOW(fcntl(p[1], F_GETPIPE_SZ));
  SHOW(write(p[1], buffer, 8000)); SHOW(write(p[1], buffer, 200)); SHOW(write(p[1], buffer, 100));
  SHOW(ask(p[0], FIONREAD)); SHOW(fcntl(p[0], F_SETPIPE_SZ, 1));
  pipe2(p, O_DIRECT);
  SHOW(writev(p[1], (struct iovec[]){{"a", 1}, {"bc", 2}}, 2)); SHOW(write(p[1], "d", 1)); SHOW(read(p[0], buffer, 9));
}

CASE(atomic_writes) {
  int torn = 0, total = 0;
  pipe(p);
  for (int i = 0; i < 3; i++)
    if (!fork()) {
      for (int k = 0; k < 50; k++) write(p[1], memset(buffer, i, 3000), 3000);
      exit(0);
    }
  close(p[1]);
  for (int part; (part = read(p[0], buffer + total, 7001)) > 0;) total += part;
  for (int i = 0; i < total; i += 3000) torn += buffer[i] != buffer[i + 2999];
  SHOW(total); SHOW(torn);
}

CASE(eventfd) {
  uint64_t value;
  int e = X86_OR(syscall(SYS_eventfd, 3), eventfd(3, 0)), semaphore = eventfd(2, EFD_SEMAPHORE | EFD_NONBLOCK);
  SHOW(eventfd(0, 2)); SHOW(read(e, &value, 7)); SHOW(eventfd_write(e, -1));
  for (int i = 0; i < 3; i++) SHOW(eventfd_read(semaphore, &value));
  if (!fork()) exit(eventfd_write(e, -3));
  for (int i = 0; i < 2; i++) eventfd_read(e, &value), SHOW(value);
}

CASE(splice) {
  int file = open("a", O_RDWR | O_CREAT, 0600), copy = open("b", O_RDWR | O_CREAT, 0600);
  off_t at = 2;
  pipe(p); pipe(q); tcp_pair(s); write(file, "0123456789", 10);
  SHOW(splice(file, 0, copy, 0, 1, 0)); SHOW(splice(p[0], &at, copy, 0, 1, 0)); SHOW(splice(file, BAD, p[1], 0, 1, 0));
  SHOW(splice(p[0], 0, copy, 0, 1, SPLICE_F_NONBLOCK)); SHOW(tee(p[0], q[1], 1, SPLICE_F_NONBLOCK)); SHOW(tee(file, q[1], 1, 0));
  SHOW(splice(file, &at, p[1], 0, 5, 0)); SHOW(at); SHOW(tee(p[0], q[1], 2, 0)); SHOW(splice(p[0], 0, q[1], 0, 1, 0));
  SHOW(splice(p[0], 0, s[0], 0, 99, 0)); SHOW(splice(s[1], 0, q[1], 0, 99, 0)); SHOW(vmsplice(q[1], &(struct iovec){"xy", 2}, 1, 0));
  SHOW(splice(q[0], 0, copy, 0, 99, 0)); SHOW(sendfile(copy, file, &at, 99)); SHOW(sendfile(copy, file, 0, 99));
  SHOW(pread(copy, buffer, 99, 0)); puts(buffer);
  SHOW(sendfile(copy, p[0], 0, 1)); SHOW(sendfile(p[0], file, 0, 1)); SHOW(sendfile(copy, file, &(off_t){-1}, 1));
  SHOW(sendfile(open("b", O_WRONLY | O_APPEND), file, &(off_t){0}, 1));
  write(file, buffer, 700000); lseek(file, 10, SEEK_SET); set(s[0], SOL_SOCKET, SO_SNDBUF, 100000);
  if (!fork()) exit(sendfile(s[0], file, 0, 1 << 30) != 700000);
  SHOW(recv(s[1], buffer, 700000, MSG_WAITALL)); wait(p); SHOW(p[0]); SHOW(lseek(file, 0, SEEK_CUR));
}

CASE(async) {
  sigset_t all;
  siginfo_t info;
  sigfillset(&all); sigprocmask(SIG_BLOCK, &all, 0);
  for (int i = 0; i < 4; i++) {
    i % 2 ? pipe(p) : socketpair(AF_UNIX, SOCK_STREAM, 0, p);
    SHOW(fcntl(p[0], F_SETOWN, getpid())); SHOW(fcntl(p[0], F_GETOWN) == getpid());
    SHOW(fcntl(p[0], F_SETSIG, i / 2 * SIGRTMIN)); SHOW(fcntl(p[0], F_GETSIG));
    SHOW(i ? fcntl(p[0], F_SETFL, O_ASYNC) : ioctl(p[0], FIOASYNC, &(int){1})); SHOW(fcntl(p[0], F_GETFL));
    SHOW(sigtimedwait(&all, 0, &(struct timespec){0}));
    write(p[1], "x", 1);
    SHOW(sigwaitinfo(&all, &info)); SHOW(info.si_code); SHOW(info.si_fd);
  }
}

CASE(poll_and_select) {
  pipe(p); socketpair(AF_UNIX, SOCK_STREAM, 0, s); give(s[0], 1);
  struct pollfd list[] = {{p[0], POLLIN}, {p[1], -1}, {s[1], 0x3ff}, {50, 0}, {-1, POLLIN, 7}};
  SHOW(poll(list, 5, -1));
  for (int i = 0; i < 5; i++) SHOW(list[i].revents);
  struct timespec spec = {0, 2000000};
  struct timeval val = {0, 2000};
  SHOW(poll(BAD, 1, 0)); SHOW(X86_OR(syscall(SYS_poll, list, -1, 0), syscall(SYS_ppoll, list, -1, 0, 0))); SHOW(syscall(SYS_ppoll, list, 1, &spec, 0, 0)); SHOW(spec.tv_nsec);
  SHOW(ppoll(list, 1, &(struct timespec){0, -1}, 0)); SHOW(ppoll(list, 1, &spec, BAD)); SHOW(syscall(SYS_ppoll, list, 1, &spec, buffer, 4));
  long in = 1 << p[0] | 1 << s[1], out = 1 << s[1] | 1 << p[1], other = in;
  SHOW(syscall(SYS_pselect6, 64, &in, &out, &other, 0, 0)); SHOW(in); SHOW(out); SHOW(other);
  in = 1 << p[0];
  SHOW(X86_OR(syscall(SYS_select, 64, &in, 0, 0, &val), syscall(SYS_pselect6, 64, &in, 0, 0, &val, 0))); SHOW(in); SHOW(val.tv_usec);
  SHOW(X86_OR(syscall(SYS_select, 64, &(long){1L << 50}, 0, 0, &val), syscall(SYS_pselect6, 64, &(long){1L << 50}, 0, 0, &val, 0))); SHOW(select(-1, 0, 0, 0, &val)); SHOW(select(1, BAD, 0, 0, &val));
}

static struct epoll_event got[8];
static int ready(int epoll) { return epoll_wait(epoll, got, 8, 0); }

#define LOOK_TWICE(epoll, fd) for (int i = 0; i < 2; i++) SHOW(ready(epoll)), SHOW(poll(&(struct pollfd){fd, POLLIN}, 1, 0))

CASE(input_after_an_empty_poll) {
  int e = epoll_create1(0), other[2];
  pipe(p); pipe(other); watch(e, EPOLL_CTL_ADD, p[0], EPOLLIN); LOOK_TWICE(e, p[0]);
  write(p[1], "a", 1); LOOK_TWICE(e, p[0]);
  read(p[0], buffer, 1); write(other[1], "b", 1); LOOK_TWICE(e, p[0]);
  splice(other[0], 0, p[1], 0, 1, 0); LOOK_TWICE(e, p[0]);
  read(p[0], buffer, 1); LOOK_TWICE(e, p[0]);
  LOOK_TWICE(e, other[0]); close(other[1]); LOOK_TWICE(e, other[0]); LOOK_TWICE(e, p[0]);
  socketpair(AF_UNIX, SOCK_STREAM, 0, s);
  if (!fork()) read(s[0], buffer, 1), write(p[1], "c", 1), _exit(0);
  /* The child has the pipe, but not this epoll. */
  int own = epoll_create1(0);
  watch(own, EPOLL_CTL_ADD, p[0], EPOLLIN); LOOK_TWICE(e, p[0]); LOOK_TWICE(own, p[0]);
  write(s[1], "d", 1); wait(0); LOOK_TWICE(e, p[0]); LOOK_TWICE(own, p[0]);
}

CASE(epoll_errors) {
  int e = X86_OR(syscall(SYS_epoll_create, 1), epoll_create(1)), t = tcp();
  SHOW(X86_OR(syscall(SYS_epoll_create, 0), epoll_create(0))); SHOW(epoll_create1(1)); SHOW(read(e, buffer, 8)); SHOW(ready(t)); SHOW(ready(99));
  SHOW(watch(e, EPOLL_CTL_ADD, e, 0)); SHOW(watch(e, EPOLL_CTL_ADD, 99, 0)); SHOW(watch(e, EPOLL_CTL_ADD, creat("a", 0600), 0));
  SHOW(watch(0, EPOLL_CTL_ADD, t, 0)); SHOW(watch(e, 9, t, 0)); SHOW(epoll_ctl(e, EPOLL_CTL_ADD, t, BAD));
  SHOW(watch(e, EPOLL_CTL_ADD, t, EPOLLEXCLUSIVE | EPOLLONESHOT)); SHOW(watch(e, EPOLL_CTL_ADD, t, EPOLLEXCLUSIVE | EPOLLET));
  SHOW(watch(e, EPOLL_CTL_MOD, t, 0)); SHOW(epoll_wait(e, got, 0, 0)); SHOW(epoll_wait(e, BAD, 1, 0));
  SHOW(epoll_pwait(e, got, 1, 0, BAD)); SHOW(ready(e)); SHOW(syscall(SYS_epoll_pwait2, e, got, 1, &(struct timespec){0, 1000}, 0, 8));
}

CASE(epoll_nested) {
  int inner = epoll_create1(0), outer = epoll_create1(0);
  pipe(p); socketpair(AF_UNIX, SOCK_STREAM, 0, s);
  watch(inner, EPOLL_CTL_ADD, p[0], EPOLLIN); watch(inner, EPOLL_CTL_ADD, s[0], EPOLLIN);
  SHOW(watch(outer, EPOLL_CTL_ADD, inner, EPOLLIN)); SHOW(watch(inner, EPOLL_CTL_ADD, outer, EPOLLIN));
  for (int i = 0; i < 2; i++) {
    SHOW(ready(outer)); write((i ? p : s)[1], "x", 1); SHOW(events(outer)); SHOW(ready(outer)); read((i ? p : s)[0], buffer, 1);
  }
}

CASE(epoll_shared_with_a_child) {
  int e = epoll_create1(0), t = tcp();
  socketpair(AF_UNIX, SOCK_STREAM, 0, s); pipe(p);
  watch(e, EPOLL_CTL_ADD, t, EPOLLIN); watch(e, EPOLL_CTL_ADD, s[0], EPOLLIN);
  if (!fork()) watch(e, EPOLL_CTL_DEL, t, 0), give(s[0], 1), exit(read(p[0], buffer, 1));
  read(s[1], buffer, 1); SHOW(ready(e));
  close(s[0]); give(s[1], 1); SHOW(ready(e));
  write(p[1], "x", 1); wait(0); SHOW(ready(e));
}

CASE(epoll_starves_nobody) {
  int e = epoll_create1(0), seen = 0;
  for (int i = 0; i < 6; i++) watch(e, EPOLL_CTL_ADD, i % 2 ? tcp() : eventfd(0, 0), EPOLLOUT);
  for (int i = 0; i < 6; i++) epoll_wait(e, got, 1, 0), seen |= 1 << got[0].data.fd;
  SHOW(seen);
}

/* Reading and writing files, FIFOs and devices. */
#include "files.h"
#include <sys/resource.h>
#include <sys/time.h>

static char text[4096];
#define MIB (1L << 20)

CASE(offsets_and_flags) {
  int fd = open("f", O_RDWR | O_CREAT | O_DSYNC, 0644);
  struct iovec out[] = {{"ab", 2}, {"cd", 2}}, in = {text, 99};
  SHOW(pwritev(fd, out, 2, 0)), SHOW(pwritev2(fd, out, 1, 0, RWF_APPEND | RWF_SYNC)), SHOW(pwritev2(fd, out + 1, 1, -1, 0));
  SHOW(preadv2(fd, &in, 1, -1, 0)), SHOW(preadv(fd, &in, 1, 0)), puts(text), SHOW(preadv2(fd, &in, 1, 0, 1 << 30));
  SHOW(pread(fd, text, 1, -1)), SHOW(pwrite(fd, "x", 1, -1)), SHOW(pread(fd, BAD, 1, 0)), SHOW(pwrite(fd, BAD, 1, 0));
  SHOW(fcntl(fd, F_GETFL)), SHOW(fcntl(dup(fd), F_SETFL, O_APPEND | O_NOATIME)), SHOW(fcntl(fd, F_GETFL));
  SHOW(pwrite(fd, "e", 1, 0)), puts(content("f")), SHOW(fcntl(open(".", O_DIRECTORY), F_GETFL));
  IN_CHILD(lseek(fd, 3, SEEK_SET));
  SHOW(lseek(fd, 0, SEEK_CUR)), SHOW(lseek(fd, -9, SEEK_CUR)), SHOW(lseek(fd, 0, 5));
}

CASE(holes) {
  int fd = open("f", O_RDWR | O_CREAT, 0644);
  SHOW(ftruncate(fd, 16 * MIB)), SHOW(lseek(fd, 0, SEEK_DATA)), SHOW(pwrite(fd, "x", 1, 4 * MIB));
  SHOW(lseek(fd, 5, SEEK_DATA)), SHOW(lseek(fd, 5, SEEK_HOLE)), SHOW(lseek(fd, 4 * MIB, SEEK_HOLE) <= 6 * MIB);
  SHOW(lseek(fd, 16 * MIB, SEEK_HOLE)), SHOW(status("f").st_blocks * 512 < 4 * MIB);
  SHOW(fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, 8 * MIB)), SHOW(lseek(fd, 0, SEEK_DATA));
  SHOW(fallocate(fd, FALLOC_FL_KEEP_SIZE, 16 * MIB, MIB)), describe(status("f")), SHOW(status("f").st_blocks * 512 >= MIB);
  SHOW(fallocate(fd, 0, 16 * MIB, 1)), describe(status("f"));
  SHOW(fallocate(fd, 0, 0, 0)), SHOW(fallocate(fd, 0, -1, 1)), SHOW(fallocate(fd, FALLOC_FL_PUNCH_HOLE, 0, 1));
  SHOW(fallocate(fd, 0, INT64_MAX, 9)), SHOW(ftruncate(fd, -1));
}

CASE(copies) {
  put("from", "0123456789");
  int from = open("from", O_RDWR), to = creat("to", 0644);
  off_t in = 6, out = 1;
  SHOW(copy_file_range(from, 0, to, 0, 4, 0)), SHOW(copy_file_range(from, &in, to, &out, 99, 0));
  SHOW(in), SHOW(out), SHOW(lseek(from, 0, SEEK_CUR)), SHOW(lseek(to, 0, SEEK_CUR)), puts(content("to"));
  SHOW(copy_file_range(from, &in, to, 0, 1, 0)), SHOW(copy_file_range(to, 0, from, 0, 1, 0));
  SHOW(copy_file_range(from, 0, from, &out, 3, 0)), SHOW(copy_file_range(from, BAD, to, 0, 1, 0));
  SHOW(copy_file_range(from, 0, to, 0, 1, 1)), SHOW(copy_file_range(0, 0, to, 0, 1, 0));
}

static void note(int signal) {}

CASE(syncs_and_advice) {
  int fd = open("f", O_RDWR | O_CREAT | O_SYNC, 0644), ends[2];
  pipe(ends), sigaction(SIGALRM, &(struct sigaction){.sa_handler = note}, 0), ualarm(200, 0);
  SHOW(write(fd, "x", 1));
  int all[] = {fd, ends[0], 99};
  for (int i = 0; i < 3; i++) {
    SHOW(fsync(all[i])), SHOW(fdatasync(all[i])), SHOW(readahead(all[i], 0, 1)), SHOW(sync_file_range(all[i], 0, 0, 2));
    SHOW(posix_fadvise(all[i], 0, 0, POSIX_FADV_DONTNEED));
  }
  SHOW(syncfs(ends[0])), SHOW(syncfs(99)), SHOW(fsync(open(".", O_RDONLY)));
  SHOW(posix_fadvise(fd, 0, 0, 9)), SHOW(sync_file_range(fd, 0, 0, 8));
}

CASE(mappings) {
  put("f", "abc");
  char *memory = mmap(0, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, open("f", O_RDWR), 0);
  memory[1] = 'X', puts(content("f"));
  SHOW(msync(memory, 3, MS_SYNC)), SHOW(msync(memory, 3, MS_ASYNC | MS_INVALIDATE)), SHOW(msync(memory + 1, 1, MS_SYNC));
  SHOW(msync(memory, 3, MS_SYNC | MS_ASYNC)), SHOW(msync(BAD, 1, MS_SYNC));
  TRY(mmap(0, 1, PROT_WRITE, MAP_SHARED, open("f", O_RDONLY), 0)), TRY(mmap(0, 1, PROT_READ, MAP_SHARED, open(".", O_RDONLY), 0));
  unlink("f"), close_range(3, 99, 0), SHOW(msync(memory, 3, MS_SYNC)), puts(memory);
}

CASE(files_in_memory) {
  int fd = memfd_create("name", MFD_ALLOW_SEALING | MFD_CLOEXEC);
  SHOW(write(fd, "text", 4)), SHOW(ftruncate(fd, 3)), SHOW(status_of(fd).st_size), SHOW(fsync(fd)), SHOW(fcntl(fd, F_GETFD));
  sprintf(text, "/proc/self/fd/%d", fd), puts(content(text)), readlink(text, text + 99, 99), puts(text + 99);
  SHOW(fcntl(fd, F_ADD_SEALS, F_SEAL_GROW)), SHOW(fcntl(fd, F_GET_SEALS) & F_SEAL_GROW), SHOW(ftruncate(fd, 9));
  SHOW(memfd_create(BAD, 0)), SHOW(memfd_create("name", 0x100));
}

static volatile int signals;
static void count(int signal) { signals++; }

CASE(size_limit) {
  int fd = creat("f", 0644);
  setrlimit(RLIMIT_FSIZE, &(struct rlimit){MIB, MIB}), signal(SIGXFSZ, count);
  SHOW(pwrite(fd, "abc", 3, MIB - 2)), SHOW(pwrite(fd, "a", 1, MIB)), SHOW(ftruncate(fd, MIB + 1));
  SHOW(truncate("f", 2 * MIB)), SHOW(signals);
}

CASE(devices) {
  char *names[] = {"/dev/null", "/dev/zero", "/dev/full", "/dev/urandom"};
  for (int i = 0; i < 4; i++) {
    int fd = open(names[i], O_RDWR);
    describe(status_of(fd)), SHOW(status(names[i]).st_rdev), SHOW(read(fd, text, 9)), SHOW(pread(fd, text, 9, 5)), SHOW(fsync(fd));
    if (i < 3) SHOW(write(fd, "x", 1)), SHOW(ftruncate(fd, 0));
  }
  symlink("/dev/stderr", "log"), dprintf(open("log", O_WRONLY | O_APPEND | O_CREAT, 0644), "through a link\n");
  SHOW(status_of(1).st_ino == status("/dev/null").st_ino && status_of(1).st_dev == status("/dev/null").st_dev);
}

CASE(fifos) {
  SHOW(mkfifo("p", 0666)), describe(status("p")), SHOW(open("p", O_WRONLY | O_NONBLOCK));
  for (int writer_is_late = 0; writer_is_late < 2; writer_is_late++) {
    if (!fork()) usleep(writer_is_late * 3000), put("p", "text"), _exit(0);
    usleep(!writer_is_late * 3000), puts(content("p")), wait(0);
  }
  sigaction(SIGALRM, &(struct sigaction){.sa_handler = note}, 0), ualarm(2000, 2000);
  SHOW(open("p", O_RDONLY)), ualarm(0, 0), SHOW(open("p", O_WRONLY | O_NONBLOCK));
  int fd = open("p", O_RDWR);
  SHOW(write(fd, "ab", 2)), SHOW(read(fd, text, 9)), SHOW(lseek(fd, 0, SEEK_SET)), SHOW(pwrite(fd, "a", 1, 0));
}

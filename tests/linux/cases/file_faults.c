/* Programs for power losses, faults of the disk, and limits. */
#include "files.h"

static char data[1 << 20];

static void fill(int fd, int byte, long offset, long length) { pwrite(fd, memset(data, byte, length), length, offset); }

/* Prints the size of a file, and the first byte of each block and of the second sector. */
static void show_sectors(const char *path) {
  long length = read(open(path, O_RDONLY), data, sizeof data);
  printf("%ld ", length);
  for (long at = 0; at < length; at += 512)
    if (at == 512 || at % 4096 == 0) putchar(data[at] ?: '0');
  puts("");
}

PROGRAM(sectors) {
  if (!access("f", F_OK)) return show_sectors("f");
  int fd = open("f", O_RDWR | O_CREAT, 0644);
  fill(fd, 'o', 0, 8192), fsync(fd);
  if (!strcmp(arguments[2], "overwrite")) fill(fd, 'n', 0, 1024);
  if (!strcmp(arguments[2], "append")) fill(fd, 'n', 8192, 100), fill(fd, 'n', 8292, 5000);
  if (!strcmp(arguments[2], "map")) {
    char *memory = mmap(0, 8192, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    memory[0] = memory[4096] = 'n', msync(memory, 4096, MS_SYNC), memory[512] = 'l';
  }
  pause();
}

PROGRAM(steps) {
  if (mkdir("started", 0755)) return printf("%s,", content("f")), (void)puts(content("g"));
  put("f", "old"), sync();
  for (char **step = arguments + 2; *step; step++) {
    if (!strcmp(*step, "rewrite")) put("f", "new");
    if (!strcmp(*step, "create")) put("g", "new");
    if (!strcmp(*step, "remove")) unlink("f");
    if (!strcmp(*step, "rename")) rename("g", "f");
    if (!strcmp(*step, "commit")) fsync(creat("other", 0644));
  }
  pause();
}

PROGRAM(checkpoint) {
  for (;;) put("f", "position"), usleep(10000);
}

PROGRAM(use_the_disk) {
  int fd = open("f", O_RDWR | O_CREAT, 0644);
  write(fd, "old", 3), sleep(2);
  long began = time(0);
  TRY(pwrite(fd, "n", 1, 0)), TRY(write(fd, data, 9000)), TRY(fsync(fd)), TRY(pread(fd, data, 1, 0)), TRY(rename("f", "g"));
  SHOW(time(0) - began);
}

PROGRAM(many_files) {
  for (int i = atoi(arguments[2]); i > 0; i--) sprintf(data, "%d", i), put(data, "x");
}

PROGRAM(rewrites) {
  for (int i = atoi(arguments[2]); i > 0; i--) {
    int fd = open("f", O_WRONLY | O_CREAT | (i % 2 ? O_TRUNC : 0), 0644);
    fill(fd, i | 1, 0, sizeof data), close(fd);
  }
}

/* On Linux `sync` waits for all disks, which can take long. So the case does not wait for it. */
CASE(sync_all) {
  int child = fork();
  if (!child) _exit(syscall(SYS_sync));
  usleep(10000);
  int ended = 0;
  waitpid(child, &ended, WNOHANG), SHOW(ended);
}

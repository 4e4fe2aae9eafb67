/* Files with large transfers, and without a free descriptor. */
#include "files.h"
#include <sys/resource.h>
#include <sys/sendfile.h>

static char data[(2 << 20) + 5], copy[sizeof data];

CASE(one_call_moves_megabytes) {
  SHOW(read(open("/dev/urandom", O_RDONLY), data, sizeof data));
  int from = open("from", O_RDWR | O_CREAT, 0644);
  SHOW(pwrite(from, data, sizeof data, 0));
  for (int i = 0; i < 2; i++) {
    int to = open("to", O_RDWR | O_CREAT | O_TRUNC, 0644);
    lseek(from, 0, SEEK_SET);
    SHOW(i ? sendfile(to, from, 0, 1 << 30) : copy_file_range(from, 0, to, 0, 1 << 30, 0));
    SHOW(lseek(from, 0, SEEK_CUR)), SHOW(pread(to, copy, sizeof copy, 0)), SHOW(!memcmp(data, copy, sizeof data));
  }
}

CASE(an_open_that_lacks_a_descriptor_changes_nothing) {
  put("old", "text");
  setrlimit(RLIMIT_NOFILE, &(struct rlimit){3, 3});
  SHOW(open("old", O_WRONLY | O_TRUNC)), SHOW(status("old").st_size);
  SHOW(open("new", O_WRONLY | O_CREAT | O_EXCL, 0644)), SHOW(access("new", F_OK));
}

CASE(no_high_descriptor_is_open) {
  close_range(3, ~0U, 0);
  for (int fd = 1021; fd <= 4095; fd += 4095 - 1021) SHOW(fstat(fd, &(struct stat){0})), SHOW(fsync(fd));
}

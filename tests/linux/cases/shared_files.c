/* Programs that use a file together with others. */
#include "files.h"

/* `f` is a file of the user's folder. */
PROGRAM(lock_and_read) {
  struct flock lock = {F_WRLCK};
  int reader = open("f", O_RDONLY), writer = open("f", O_RDWR);
  fcntl(writer, F_SETLK, &lock), read(reader, &(char){0}, 1);
  IN_CHILD(puts(fcntl(writer, F_SETLK, &lock) ? "locked" : "free"));
}

/* Writes to shared memory in its second second, and reads that in its third. */
PROGRAM(map_and_wait) {
  int fd = open("f", O_RDWR | O_CREAT, 0644);
  pwrite(fd, "old", 4, 0), fsync(fd);
  char *memory = mmap(0, 4, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  usleep(1500000), strcpy(memory, "new"), sleep(1), puts(memory);
}

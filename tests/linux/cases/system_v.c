#include "children.h"
#include <sys/msg.h>
#include <sys/sem.h>
#include <sys/shm.h>

static int id;

static void show_segment(void) {
  struct shmid_ds it;
  if (SHOW(shmctl(id, IPC_STAT, &it))) return;
  printf("size %zu attached %lu mode %o own %d\n", it.shm_segsz, it.shm_nattch, it.shm_perm.mode, it.shm_cpid == getpid());
}

PROGRAM(attaches) { id = shmget(atoi(arguments[2]), 0, 0), show_segment(), *(char *)shmat(id, 0, 0) = 5; }

CASE(shared_memory) {
  int key = 0x7a000000 + getpid();
  while ((id = shmget(key, 5000, IPC_CREAT | IPC_EXCL | 0600)) < 0 && errno == EEXIST) key += 1 << 22;
  TRY(shmget(key, 1, IPC_CREAT | IPC_EXCL)), TRY(shmget(key, 9000, 0)), TRY(shmget(IPC_PRIVATE, 0, 0600));
  char *it = shmat(id, 0, 0), text[20];
  TRY(shmat(id, it + 1, 0)), TRY(shmat(id, it, 0)), SHOW(shmat(id, it + 1, SHM_RND | SHM_REMAP) == it), TRY(shmat(id, 0, SHM_EXEC));
  sprintf(text, "%d", key), IN_CHILD(show_segment(), execl("/proc/self/exe", "", "attaches", text, NULL));
  char *second = shmat(id, 0, SHM_RDONLY);
  SHOW(*second), SHOW(mprotect(second, 1, PROT_WRITE)), SHOW(shmctl(id, IPC_STAT, BAD)), SHOW(shmctl(id, 99, 0));
  SHOW(shmctl(id, IPC_SET, &(struct shmid_ds){{.uid = getuid(), .gid = getgid(), .mode = 0400}})), TRY(shmat(id, 0, 0));
  SHOW(shmctl(id, IPC_RMID, 0)), TRY(shmget(key, 0, 0)), show_segment();
  SHOW(shmdt(it)), SHOW(shmdt(it)), show_segment(), munmap(second, 5000), show_segment();
}

static int change(int index, int by, int flags) { return syscall(SYS_semop, id, &(struct sembuf){index, by, flags}, 1); }
static void await_waiter(int command) { while (!semctl(id, 0, command)) usleep(200); }

CASE(semaphores) {
  unsigned short values[] = {1, 2};
  struct semid_ds it;
  TRY(semget(IPC_PRIVATE, 0, 0600)), TRY(id = semget(IPC_PRIVATE, 2, 0600)), SHOW(semctl(id, 0, SETALL, values));
  SHOW(semctl(id, 2, GETVAL)), SHOW(semctl(id, 0, SETVAL, 40000)), SHOW(semctl(id, 0, GETALL, BAD)), SHOW(semop(id, BAD, 1));
  SHOW(change(2, 1, 0)), SHOW(change(0, 32767, 0)), SHOW(semop(id, (struct sembuf[]){{0, -1}, {1, -3, IPC_NOWAIT}}, 2));
  SHOW(semtimedop(id, &(struct sembuf){0, -2}, 1, &(struct timespec){0, 1000000})), INTERRUPTED(SA_RESTART, change(0, -2, 0));
  SHOW(semctl(id, 0, GETNCNT)), SHOW(semctl(id, 0, GETPID) == getpid());
  IN_CHILD(change(0, -1, SEM_UNDO), change(1, 5, 0), raise(SIGKILL)), semctl(id, 0, GETALL, values), SHOW(values[0]), SHOW(values[1]);
  CHILD(_exit(change(0, 0, 0))), await_waiter(GETZCNT), change(0, -1, 0), change(0, 1, 0), reap(-1);
  SHOW(semctl(id, 0, IPC_STAT, &it)), SHOW(it.sem_nsems), SHOW(it.sem_otime > 0);
  CHILD(SHOW(change(0, -9, 0))), await_waiter(GETNCNT), semctl(id, 0, IPC_RMID), reap(-1), SHOW(change(0, 1, 0));
}

CASE(message_queues) {
  struct { long type; char text[8]; } it = {0, "message"};
  struct msqid_ds status;
  id = msgget(IPC_PRIVATE, 0600), SHOW(msgsnd(id, &it, 1, 0)), SHOW(msgsnd(id, BAD, 1, 0)), SHOW(msgrcv(id, &it, 8, 0, IPC_NOWAIT));
  for (it.type = 5; it.type; it.type--) msgsnd(id, &it, it.type, 0);
  SHOW(msgctl(id, IPC_STAT, &status)), SHOW(status.msg_qnum), SHOW(status.msg_cbytes);
  status.msg_qbytes = 16, it.type = 9, SHOW(msgctl(id, IPC_SET, &status)), SHOW(msgsnd(id, &it, 8, IPC_NOWAIT));
  CHILD(_exit(msgsnd(id, &it, 8, 0)));
  SHOW(msgrcv(id, &it, 8, -3, 0)), SHOW(msgrcv(id, &it, 8, 5, MSG_EXCEPT)), SHOW(msgrcv(id, &it, 2, 0, 0));
  SHOW(msgrcv(id, &it, 2, 0, MSG_NOERROR)), SHOW(it.type), SHOW(msgrcv(id, &it, 8, 9, 0)), reap(-1), SHOW(msgctl(id, IPC_RMID, 0));
}

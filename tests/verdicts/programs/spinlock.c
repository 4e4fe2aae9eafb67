/* Two threads share a spinlock. With an argument the waiter counts its rounds, so that no state of its loop returns. */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

static atomic_int is_locked;
static volatile long sum, rounds, step, waits;

static void *work(void *unused) {
    for (int i = 0; i < 200; i++) {
        usleep(10000);
        dprintf(1, "adds\n");
        if (is_locked) waits++;
        while (atomic_exchange(&is_locked, 1)) rounds += step;
        for (int j = 0; j < 100; j++) sum++;
        is_locked = 0;
    }
    return unused;
}

int main(int count, char **arguments) {
    pthread_t other;
    step = count > 1;
    pthread_create(&other, NULL, work, arguments);
    work(NULL);
    pthread_join(other, NULL);
    printf("sum %ld, %s\n", sum, waits ? "contended" : "never contended");
}

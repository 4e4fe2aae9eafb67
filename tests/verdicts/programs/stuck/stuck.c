// Two threads wait for a mutex. With an argument, the first thread loops.
#include <pthread.h>
#include <unistd.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
volatile long rounds = 42;

static void *work(void *result) {
    pthread_mutex_lock(&lock); // waits
    return result;
}

int main(int count, char **words) {
    pthread_t thread;
    pthread_mutex_lock(&lock);
    for (int nth = 0; nth < 2; nth++) pthread_create(&thread, 0, work, words);
    sleep(1);
    if (write(1, "here\n", 5) < 0) return 1; // prints
    while (count > 1) rounds++; // loops
    sleep(2);
    return 3;
}

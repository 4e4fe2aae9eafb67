// A second thread counts six seconds, and forks each time. With an argument, the first thread computes for ever.
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

volatile long total;

double half(double of) { return of / 2; }

int tick(int nth) {
    long now = time(0);
    total += nth;
    return printf("%ld %ld\n", now, total) < 0;
}

void *count(void *unused) {
    for (int nth = 1, status; nth <= 6; nth++) {
        sleep(1);
        if (!fork()) _exit(tick(0));
        if (wait(&status) < 0 || status || tick(nth)) abort();
    }
    return unused;
}

int main(int arguments, char **words) {
    pthread_t thread;
    while (arguments > 1 && total >= 0) total++;
    pthread_create(&thread, 0, count, words);
    pthread_join(thread, 0);
    return total == 21 ? 7 : 8;
}

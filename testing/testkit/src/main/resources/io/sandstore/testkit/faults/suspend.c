/* Preloaded into a client: takes the seconds in the file $SUSPENDED_SECONDS off CLOCK_MONOTONIC,
 * which does not advance while a machine is suspended. Deadlines are converted back for the kernel. */
#include "control.h"
#include <pthread.h>
#include <semaphore.h>
#include <time.h>

static const _Atomic long never, *suspended = &never;

__attribute__((constructor)) static void attach(void) {
  const char *path = getenv("SUSPENDED_SECONDS");
  if (path) suspended = map_control_word(path);
}

int clock_gettime(clockid_t clock, struct timespec *now) {
  REAL(clock_gettime);
  for (;;) {
    long seconds = *suspended;
    int result = real(clock, now);
    if (seconds != *suspended) continue; /* suspended between the two reads */
    if (result == 0 && clock == CLOCK_MONOTONIC) now->tv_sec -= seconds;
    return result;
  }
}

static struct timespec for_kernel(int monotonic, const struct timespec *deadline) {
  return (struct timespec){deadline->tv_sec + (monotonic ? *suspended : 0), deadline->tv_nsec};
}

int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *deadline) {
  REAL(pthread_cond_timedwait);
  /* A condition does not reveal its clock, but no uptime is as large as a date. */
  struct timespec end = for_kernel(deadline->tv_sec < 1000000000, deadline);
  return real(condition, mutex, &end);
}

int sem_clockwait(sem_t *semaphore, clockid_t clock, const struct timespec *deadline) {
  REAL(sem_clockwait);
  struct timespec end = for_kernel(clock == CLOCK_MONOTONIC, deadline);
  return real(semaphore, clock, &end);
}

int clock_nanosleep(clockid_t clock, int flags, const struct timespec *deadline, struct timespec *left) {
  REAL(clock_nanosleep);
  struct timespec end = for_kernel(clock == CLOCK_MONOTONIC && (flags & TIMER_ABSTIME), deadline);
  return real(clock, flags, &end, left);
}

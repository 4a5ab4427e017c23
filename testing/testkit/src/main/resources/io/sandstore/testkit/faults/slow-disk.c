/* Preloaded into a node: delays each sync by the microseconds in $SLOW_DISKS/$SANDSTORE_NAME.
 * While that number is negative, syncs and positional writes block. */
#include "control.h"
#include <limits.h>
#include <stdio.h>

static const _Atomic long no_delay, *delay_us = &no_delay;

__attribute__((constructor)) static void attach(void) {
  const char *directory = getenv("SLOW_DISKS"), *node = getenv("SANDSTORE_NAME");
  char path[PATH_MAX];
  if (!directory || !node) errx(1, "a slow disk needs SLOW_DISKS and SANDSTORE_NAME");
  snprintf(path, sizeof path, "%s/%s", directory, node);
  delay_us = map_control_word(path);
}

static long await_disk(void) {
  long delay;
  while ((delay = *delay_us) < 0) usleep(10000);
  return delay;
}

static int sync_slowly(int (*sync_file)(int), int file) {
  long delay = await_disk();
  if (delay) usleep(delay);
  return sync_file(file);
}

int fsync(int file) {
  REAL(fsync);
  return sync_slowly(real, file);
}

int fdatasync(int file) {
  REAL(fdatasync);
  return sync_slowly(real, file);
}

int syncfs(int file) {
  REAL(syncfs);
  return sync_slowly(real, file);
}

ssize_t pwrite64(int file, const void *bytes, size_t length, off64_t offset) {
  REAL(pwrite64);
  await_disk();
  return real(file, bytes, length, offset);
}

ssize_t pwrite(int file, const void *bytes, size_t length, off_t offset) {
  return pwrite64(file, bytes, length, offset);
}

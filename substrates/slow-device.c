/* slow-device FILE GIB DELAY_FILE [MB_PER_S]: mounts a file in memory over FILE, as the backing of a loop device. Each
 * flush of the device takes the microseconds that DELAY_FILE contains as text. With MB_PER_S, transfers keep to that
 * rate, and a read that does not continue the previous one takes the delay too. It needs no change to the nodes, and
 * the kernel's counters show the time. It serves one request at a time, and exits after an unmount. */
#define _GNU_SOURCE
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { WRITE_MAX = 1 << 20 };

static int channel;
static _Alignas(8) char request[WRITE_MAX + 8192];
static const struct fuse_in_header *header = (void *)request;

static void reply(int error, const void *bytes, size_t length) {
  struct fuse_out_header out = {.len = sizeof out + length, .error = -error, .unique = header->unique};
  struct iovec parts[] = {{&out, sizeof out}, {(void *)bytes, length}};
  if (writev(channel, parts, 2) < 0 && errno != ENOENT) err(1, "cannot reply");
}

static long delay(const char *path) {
  long microseconds;
  FILE *file = fopen(path, "r");
  if (!file || fscanf(file, "%ld", &microseconds) != 1) errx(1, "cannot read a number from %s", path);
  fclose(file);
  return microseconds;
}

/* A sleep that the scheduler has prolonged shortens the next ones, so a busy processor does not lower the rate. */
static void transfer(long microseconds) {
  static long owed;
  struct timespec start, end;
  if ((owed += microseconds) <= 0) return;
  clock_gettime(CLOCK_MONOTONIC, &start);
  usleep(owed);
  clock_gettime(CLOCK_MONOTONIC, &end);
  owed -= (end.tv_sec - start.tv_sec) * 1000000 + (end.tv_nsec - start.tv_nsec) / 1000;
}

int main(int count, char **arguments) {
  if (count != 4 && count != 5) errx(2, "usage: slow-device FILE GIB DELAY_FILE [MB_PER_S]");
  long rate = count == 5 ? atol(arguments[4]) : 0; /* also bytes per microsecond */
  size_t head = 0;
  size_t size = (size_t)atoi(arguments[2]) << 30;
  char *content = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (content == MAP_FAILED) err(1, "cannot allocate %s GiB", arguments[2]);
  if ((channel = open("/dev/fuse", O_RDWR)) < 0) err(1, "cannot open /dev/fuse");
  char options[64];
  snprintf(options, sizeof options, "fd=%d,rootmode=%o,user_id=0,group_id=0", channel, S_IFREG);
  if (mount("slow-device", arguments[1], "fuse", 0, options)) err(1, "cannot mount %s", arguments[1]);

  while (read(channel, request, sizeof request) > 0) {
    const struct fuse_read_in *reading = (void *)(header + 1);
    const struct fuse_write_in *writing = (void *)(header + 1);
    switch (header->opcode) {
    case FUSE_INIT: {
      struct fuse_init_out out = {.major = 7, .minor = 31, .flags = FUSE_BIG_WRITES | FUSE_MAX_PAGES,
                                  .max_write = WRITE_MAX, .max_pages = WRITE_MAX / 4096};
      reply(0, &out, sizeof out);
      break;
    }
    case FUSE_GETATTR: {
      struct fuse_attr_out out = {.attr_valid = 3600, .attr = {.ino = 1, .size = size, .mode = S_IFREG | 0600, .nlink = 1}};
      reply(0, &out, sizeof out);
      break;
    }
    case FUSE_OPEN:
      reply(0, &(struct fuse_open_out){.open_flags = FOPEN_DIRECT_IO}, sizeof(struct fuse_open_out));
      break;
    case FUSE_READ:
      if (rate) transfer(reading->size / rate + (reading->offset == head ? 0 : delay(arguments[3])));
      head = reading->offset + reading->size;
      if (reading->offset + reading->size > size) reply(EIO, NULL, 0);
      else reply(0, content + reading->offset, reading->size);
      break;
    case FUSE_WRITE:
      if (writing->offset + writing->size > size) {
        reply(ENOSPC, NULL, 0);
        break;
      }
      if (rate) transfer(writing->size / rate);
      memcpy(content + writing->offset, writing + 1, writing->size);
      reply(0, &(struct fuse_write_out){.size = writing->size}, sizeof(struct fuse_write_out));
      break;
    case FUSE_FSYNC:
      usleep(delay(arguments[3]));
      reply(0, NULL, 0);
      break;
    case FUSE_FORGET:
    case FUSE_BATCH_FORGET:
    case FUSE_INTERRUPT:
      break;
    default:
      reply(ENOSYS, NULL, 0);
    }
  }
  if (errno != ENODEV) err(1, "cannot read a request");
}

/* The preloaded side of ControlWord.java. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <err.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

/* Declares 'real' as the function that this library overrides. */
#define REAL(name) \
  static __typeof__(name) *_Atomic real; \
  if (!real) real = dlsym(RTLD_NEXT, #name)

static const _Atomic long *map_control_word(const char *path) {
  int file = open(path, O_RDONLY | O_CLOEXEC);
  void *word = file < 0 ? MAP_FAILED : mmap(NULL, sizeof(long), PROT_READ, MAP_SHARED, file, 0);
  if (word == MAP_FAILED) err(1, "cannot map %s", path);
  close(file);
  return word;
}

// Hides more of the real machine. MariaDB sizes its thread pools and caches by it.
#include "preload.h"
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <spawn.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/times.h>

enum { PROCESSORS = 2 };

int get_nprocs(void) { return PROCESSORS; }

long sysconf(int name) { return name == _SC_NPROCESSORS_ONLN || name == _SC_NPROCESSORS_CONF ? PROCESSORS : REAL(sysconf)(name); }

int pthread_getaffinity_np(pthread_t thread, size_t size, cpu_set_t *set) {
  CPU_ZERO_S(size, set);
  for (int i = 0; i < PROCESSORS; i++) CPU_SET_S(i, size, set);
  return 0;
}

int gethostname(char *name, size_t size) { return snprintf(name, size, "mysql") < 0; }

#define MODE_OF(flags)                                    \
  ({                                                      \
    va_list list;                                         \
    va_start(list, flags);                                \
    mode_t mode = flags & O_CREAT ? va_arg(list, int) : 0; \
    va_end(list);                                         \
    mode;                                                 \
  })

// The size of the disk's blocks changes the log's writes, and reports of memory pressure need a thread.
int open64(const char *path, int flags, ...) {
  return strncmp(path, "/sys/", 5) == 0 ? fail_with(ENOENT) : REAL(open64)(path, flags, MODE_OF(flags));
}

// On the same file system as this folder, InnoDB would map its log into memory and never sync it.
int stat64(const char *path, struct stat64 *status) {
  return strcmp(path, "/dev/shm") == 0 ? fail_with(ENOENT) : fstatat64(AT_FDCWD, path, status, 0);
}

// Aria follows no links on the way to its files, but the data folder is reached through one.
int openat64(int folder, const char *path, int flags, ...) {
  return REAL(openat64)(folder, path, flags & O_PATH ? flags & ~O_NOFOLLOW : flags, MODE_OF(flags));
}

// The real path of the data folder, which is the working directory, varies and may be closed to the server's user.
char *realpath(const char *path, char *result) {
  if (!result || (path[0] == '/' && strncmp(path, "/proc/", 6) != 0)) return REAL(realpath)(path, result);
  if (access(path, F_OK)) return nullptr;
  if (path[0] == '/') snprintf(result, PATH_MAX, "%s", path);
  else snprintf(result, PATH_MAX, "/proc/self/fd/%d/%s", DATA_FD, path + (strncmp(path, "./", 2) == 0 ? 2 : 0));
  return result;
}

char *__realpath_chk(const char *path, char *result, size_t size) { return realpath(path, result); }

clock_t times(struct tms *usage) {
  static clock_t calls;
  *usage = (struct tms){};
  return ++calls;
}

int posix_spawnp(pid_t *pid, const char *file, const posix_spawn_file_actions_t *actions, const posix_spawnattr_t *attributes,
                 char *const arguments[], char *const environment[]) {
  return EACCES;
}

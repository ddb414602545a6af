// Shared by the parts of the preloaded library. Each part replaces a group of the C library's functions.
#pragma once
#include "lockstep.h"
#include <dlfcn.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

// The function that this library replaces.
#define REAL(name)                             \
  ({                                           \
    static typeof(name) *real;                 \
    if (!real) real = dlsym(RTLD_NEXT, #name); \
    real;                                      \
  })

// The library is built twice. MariaDB's build also has the files `mariadb-*.c`.
#ifndef IS_MARIADB
#define IS_MARIADB false
#endif

// Other models may allocate, and the allocator calls this library.
#define THREAD_LOCAL thread_local __attribute__((tls_model("initial-exec")))

#pragma GCC visibility push(hidden)
extern struct shared *shared;
// The calling task. It is null until the library has started, and in a thread that was created before that.
extern THREAD_LOCAL struct task *self;
// How often MariaDB has read the clock since it last released a mutex.
extern int64_t clock_reads;

// Ends the turn, and returns in the next one, which may come before `until_us`. Returns whether a signal handler ran.
bool park(int64_t until_us);
void sleep_us(int64_t duration_us);
// It may return before the object is woken.
void wait_on(const void *object, int64_t until_us);
void wake_waiters(const void *object);
#pragma GCC visibility pop

static inline int fail_with(int code) {
  errno = code;
  return -1;
}

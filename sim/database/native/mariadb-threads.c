// The waits of a server with one thread for each connection. Only MariaDB gets these replacements, because the allocator
// of Redis locks mutexes before this library can start.
#include "preload.h"
#include <linux/futex.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <sys/socket.h>
#include <sys/syscall.h>

enum { JOIN_POLL_US = 100, YIELD_US_MAX = 16384 };
enum { SPIN_MUTEXES = 4, SPIN_LOCKS = 20000, PAUSES = 8, PAUSE_US = 2000 };
// A later time stands for "never", and an earlier one than `WALL_SECONDS_MIN` is on the monotonic clock.
static constexpr time_t SECONDS_MAX = 4'000'000'000;
static constexpr time_t WALL_SECONDS_MIN = 1'000'000'000;

static int64_t us_of(const struct timespec *time) { return time->tv_sec * 1000000 + (time->tv_nsec + 999) / 1000; }

static int64_t deadline_of(const struct timespec *time) {
  if (!time || time->tv_sec > SECONDS_MAX) return NEVER;
  return us_of(time) - (time->tv_sec > WALL_SECONDS_MIN ? shared->wall_ahead_us : 0);
}

static void wake_all(void) {
  for (int i = 0; self && i < shared->task_count; i++) shared->tasks[i].due_us = 0;
}

#define REPLACE_LOCK(name, try, type)                             \
  int name(type *lock) {                                          \
    if (!self) return REAL(name)(lock);                           \
    int result;                                                   \
    while ((result = try(lock)) == EBUSY) wait_on(lock, NEVER);   \
    return result;                                                \
  }

static THREAD_LOCAL int pauses_left;

static void pause_if_spinning(void) {
  if (pauses_left == 0) return;
  pauses_left--;
  park(shared->now_us + PAUSE_US);
}

// When its log is full, InnoDB spins until another thread has written a checkpoint. That takes time, and needs the locks that
// the loop takes. So a thread that keeps locking the same few mutexes pauses at several points in a row.
static int try_mutex(pthread_mutex_t *lock) {
  static const void *recent[SPIN_MUTEXES];
  static int count;
  if (shared->spin_count == 0) count = 0;
  int index = 0;
  while (index < count && recent[index] != lock) index++;
  if (index == SPIN_MUTEXES) index = count = shared->spin_count = 0;
  if (index == count) recent[count++] = lock;
  if (++shared->spin_count > SPIN_LOCKS) pauses_left = PAUSES;
  pause_if_spinning();
  return pthread_mutex_trylock(lock);
}

REPLACE_LOCK(pthread_mutex_lock, try_mutex, pthread_mutex_t)
REPLACE_LOCK(pthread_rwlock_rdlock, pthread_rwlock_tryrdlock, pthread_rwlock_t)
REPLACE_LOCK(pthread_rwlock_wrlock, pthread_rwlock_trywrlock, pthread_rwlock_t)

int pthread_mutex_unlock(pthread_mutex_t *lock) {
  clock_reads = 0;
  wake_waiters(lock);
  return REAL(pthread_mutex_unlock)(lock);
}

int pthread_rwlock_unlock(pthread_rwlock_t *lock) {
  wake_waiters(lock);
  return REAL(pthread_rwlock_unlock)(lock);
}

// The mutex of the SQL function SLEEP.
[[gnu::weak]] extern pthread_mutex_t LOCK_item_func_sleep;

int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *until) {
  if (!self) return REAL(pthread_cond_timedwait)(condition, mutex, until);
  int64_t until_us = deadline_of(until);
  pthread_mutex_unlock(mutex);
  // Apart from SLEEP, a session waits with a timeout only for a lock on a row, a table or a name.
  self->waits_for_lock = self->accept_number && mutex != &LOCK_item_func_sleep;
  wait_on(condition, until_us);
  self->waits_for_lock = false;
  pthread_mutex_lock(mutex);
  return shared->now_us >= until_us ? ETIMEDOUT : 0;
}

int pthread_cond_clockwait(pthread_cond_t *condition, pthread_mutex_t *mutex, clockid_t clock, const struct timespec *until) {
  return pthread_cond_timedwait(condition, mutex, until);
}

// InnoDB builds its latches on futexes.
long syscall(long number, ...) {
  long a[6];
  va_list list;
  va_start(list, number);
  for (int i = 0; i < 6; i++) a[i] = va_arg(list, long);
  va_end(list);
  if (self && number == SYS_gettid) return FIRST_PID + (self - shared->tasks);
  if (!self || number != SYS_futex) return REAL(syscall)(number, a[0], a[1], a[2], a[3], a[4], a[5]);
  int operation = a[1] & FUTEX_CMD_MASK, *word = (int *)a[0];
  if (operation == FUTEX_WAKE || operation == FUTEX_WAKE_BITSET) return wake_waiters(word), pause_if_spinning(), 0;
  if (*word != (int)a[2]) return fail_with(EAGAIN);
  const struct timespec *time = (void *)a[3];
  int64_t until_us = time && operation == FUTEX_WAIT ? shared->now_us + us_of(time) : deadline_of(time);
  wait_on(word, until_us);
  return shared->now_us >= until_us ? fail_with(ETIMEDOUT) : 0;
}

// InnoDB's purge yields in a loop for as long as a table's definition is locked, so each yield in a row lasts twice as long.
int sched_yield(void) {
  static THREAD_LOCAL int64_t duration_us, until_us;
  if (!self) return 0;
  bool is_repeated = shared->now_us <= until_us + YIELD_US_MAX;
  duration_us = !is_repeated || duration_us == 0 ? 1 : duration_us < YIELD_US_MAX ? 2 * duration_us : duration_us;
  park(until_us = shared->now_us + duration_us);
  return 0;
}

int pthread_join(pthread_t thread, void **result) {
  for (int i = 0; self && i < shared->task_count; i++)
    while (shared->tasks[i].state == ALIVE && shared->tasks[i].thread == thread) park(shared->now_us + JOIN_POLL_US);
  return REAL(pthread_join)(thread, result);
}

int sigwaitinfo(const sigset_t *set, siginfo_t *info) {
  int number;
  while ((number = sigtimedwait(set, info, &(struct timespec){0})) < 0) park(NEVER);
  return number;
}

int pthread_kill(pthread_t thread, int number) {
  wake_all();
  return REAL(pthread_kill)(thread, number);
}

// KILL ends another thread's wait for input this way.
int shutdown(int fd, int how) {
  wake_all();
  return REAL(shutdown)(fd, how);
}

// Wherever the server would wait, it parks until the supervisor gives it another turn.
#include "preload.h"
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <sys/epoll.h>
#include <sys/select.h>
#include <sys/socket.h>

// A poll that finds nothing takes this long, so that a busy wait ends.
enum { EMPTY_POLL_US = 10 };
// A child of Redis 6 waits for a pipe with `poll`, and a write to a pipe wakes no task.
enum { PIPE_POLL_MS = 10 };

static int64_t deadline_us(int timeout_ms) { return timeout_ms < 0 ? NEVER : shared->now_us + timeout_ms * 1000LL; }

// Given the result of a poll without a timeout, parks if needed. Returns whether to poll again.
static bool keeps_waiting(int *result, int64_t until_us) {
  if (*result != 0) return false;
  if (shared->now_us >= until_us) shared->now_us += EMPTY_POLL_US;
  else if (park(until_us)) *result = fail_with(EINTR);
  else return true;
  return false;
}

int epoll_wait(int fd, struct epoll_event *events, int count, int timeout_ms) {
  if (!self) return REAL(epoll_wait)(fd, events, count, timeout_ms);
  for (int64_t until_us = deadline_us(timeout_ms);;) {
    int result = REAL(epoll_wait)(fd, events, count, 0);
    if (!keeps_waiting(&result, until_us)) return result;
  }
}

int poll(struct pollfd *fds, nfds_t count, int timeout_ms) {
  if (!self) return REAL(poll)(fds, count, timeout_ms);
  for (int64_t until_us = deadline_us(timeout_ms);;) {
    int result = REAL(poll)(fds, count, 0);
    int64_t again_us = IS_MARIADB ? NEVER : deadline_us(PIPE_POLL_MS);
    if (!keeps_waiting(&result, again_us < until_us ? again_us : until_us)) return result;
  }
}

int select(int count, fd_set *reads, fd_set *writes, fd_set *errors, struct timeval *timeout) {
  if (!self) return REAL(select)(count, reads, writes, errors, timeout);
  fd_set *sets[] = {reads, writes, errors}, wanted[3] = {};
  for (int i = 0; i < 3; i++)
    if (sets[i]) wanted[i] = *sets[i];
  for (int64_t until_us = timeout ? shared->now_us + timeout->tv_sec * 1000000 + timeout->tv_usec : NEVER;;) {
    int result = REAL(select)(count, reads, writes, errors, &(struct timeval){0});
    if (!keeps_waiting(&result, until_us)) return result;
    for (int i = 0; i < 3; i++)
      if (sets[i]) *sets[i] = wanted[i];
  }
}

int listen(int fd, int backlog) {
  shared->is_listening = true;
  return REAL(listen)(fd, backlog);
}

void sleep_us(int64_t duration_us) {
  int64_t until_us = shared->now_us + duration_us;
  // A server must listen by the end of its first step, but Valkey first sleeps to time the processor.
  if (!shared->is_listening && !IS_MARIADB) shared->now_us = until_us;
  while (shared->now_us < until_us) park(until_us);
}

int nanosleep(const struct timespec *duration, struct timespec *left) {
  if (!self) return REAL(nanosleep)(duration, left);
  sleep_us(duration->tv_sec * 1000000 + (duration->tv_nsec + 999) / 1000);
  return 0;
}

int usleep(useconds_t us) { return nanosleep(&(struct timespec){us / 1000000, us % 1000000 * 1000}, nullptr); }

unsigned sleep(unsigned seconds) { return nanosleep(&(struct timespec){seconds, 0}, nullptr); }

void wait_on(const void *object, int64_t until_us) {
  self->waits_on = object;
  park(until_us);
  self->waits_on = nullptr;
}

void wake_waiters(const void *object) {
  for (int i = 0; self && i < shared->task_count; i++) {
    struct task *task = &shared->tasks[i];
    if (task->waits_on != object) continue;
    task->due_us = 0;
    if (IS_MARIADB) task->woken_by = self - shared->tasks;
  }
}

int sem_wait(sem_t *semaphore) {
  if (!self) return REAL(sem_wait)(semaphore);
  while (sem_trywait(semaphore)) wait_on(semaphore, NEVER);
  return 0;
}

int sem_post(sem_t *semaphore) {
  wake_waiters(semaphore);
  return REAL(sem_post)(semaphore);
}

int pthread_cond_wait(pthread_cond_t *condition, pthread_mutex_t *mutex) {
  if (!self) return REAL(pthread_cond_wait)(condition, mutex);
  pthread_mutex_unlock(mutex);
  wait_on(condition, NEVER);
  return pthread_mutex_lock(mutex);
}

int pthread_cond_broadcast(pthread_cond_t *condition) {
  wake_waiters(condition);
  return REAL(pthread_cond_broadcast)(condition);
}

int pthread_cond_signal(pthread_cond_t *condition) { return pthread_cond_broadcast(condition); }

// Turns, processes, threads and signals. The server sees only virtual process ids, so it cannot signal other programs.
#include "preload.h"
#include <pthread.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/wait.h>

struct shared *shared;
THREAD_LOCAL struct task *self;
static THREAD_LOCAL int control = CONTROL_FD;
static THREAD_LOCAL int64_t alarm_us = NEVER;
// The number of a connection that was accepted in this turn.
static THREAD_LOCAL int accepted;
static const char *title;

static void await_turn(void) {
  char go;
  // A busy process must not outlive the supervisor either. PostgreSQL overwrites this setting, so it is repeated.
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (TEMP_FAILURE_RETRY(recv(control, &go, 1, 0)) != 1) _exit(1);
  if (!self->dying_child) return;
  waitid(P_PID, self->dying_child, &(siginfo_t){0}, WEXITED | WNOWAIT);
  self->dying_child = 0;
}

static sigset_t block_signals(void) {
  sigset_t all, before;
  sigfillset(&all);
  sigprocmask(SIG_SETMASK, &all, &before);
  return before;
}

// PostgreSQL appends this word to a backend's title while it waits for a lock.
static bool waits_for_lock(void) {
  const char *last_word = self->accept_number ? strrchr(title, ' ') : nullptr;
  return last_word && strcmp(last_word, " waiting") == 0;
}

bool park(int64_t until_us) {
  // Signal handlers must run only during a turn.
  sigset_t mask = block_signals(), pending;
  self->due_us = until_us < alarm_us ? until_us : alarm_us;
  // MariaDB reports its lock waits itself, and may wait for a mutex before it starts a connection's thread.
  if (!IS_MARIADB) {
    self->waits_for_lock = waits_for_lock();
    accepted = 0;
  }
  send(control, &(int){PARKED}, sizeof(int), MSG_NOSIGNAL);
  await_turn();
  if (shared->now_us >= alarm_us) {
    alarm_us = NEVER;
    raise(SIGALRM);
  }
  bool is_interrupted = false;
  sigpending(&pending);
  for (int number = 1; number <= SIGSYS; number++)
    is_interrupted |= sigismember(&pending, number) && !sigismember(&mask, number);
  sigprocmask(SIG_SETMASK, &mask, nullptr);
  return is_interrupted;
}

[[gnu::constructor]] static void start(int argc, char **argv) {
  shared = mmap(nullptr, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED, SHARED_FD, 0);
  if (shared == MAP_FAILED) _exit(1);
  title = argv[0];
  self = shared->tasks;
  shared->has_thread_per_connection = IS_MARIADB;
  await_turn();
}

int setitimer(__itimer_which_t which, const struct itimerval *timer, struct itimerval *old) {
  int64_t delay_us = timer->it_value.tv_sec * 1000000 + timer->it_value.tv_usec;
  alarm_us = delay_us ? shared->now_us + delay_us : NEVER;
  if (old) *old = (struct itimerval){0};
  return 0;
}

// A task that is being created, with both ends of its control socket.
struct birth {
  struct task *task;
  int sockets[2];
  void *(*run)(void *);
  void *argument;
  sigset_t mask;
};

static bool start_birth(struct birth *birth) {
  int index = 0;
  while (index < TASKS_MAX && shared->tasks[index].state != FREE) index++;
  if (index == TASKS_MAX || socketpair(AF_UNIX, SOCK_SEQPACKET, 0, birth->sockets)) return false;
  if (index == shared->task_count) shared->task_count++;
  birth->task = &shared->tasks[index];
  *birth->task = (struct task){.parent = self - shared->tasks, .pid = self->pid, .real_pid = self->real_pid};
  birth->mask = block_signals();
  return true;
}

// Runs in the parent, and passes the new task to the supervisor.
static void finish_birth(const struct birth *birth, bool is_created) {
  int index = birth->task - shared->tasks;
  alignas(struct cmsghdr) char space[CMSG_SPACE(sizeof(int))] = {};
  struct iovec body = {&index, sizeof index};
  struct msghdr message = {.msg_iov = &body, .msg_iovlen = 1, .msg_control = space, .msg_controllen = sizeof space};
  struct cmsghdr *header = CMSG_FIRSTHDR(&message);
  *header = (struct cmsghdr){.cmsg_len = CMSG_LEN(sizeof(int)), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
  memcpy(CMSG_DATA(header), &birth->sockets[0], sizeof(int));
  if (is_created) {
    birth->task->state = ALIVE;
    if (sendmsg(control, &message, MSG_NOSIGNAL) < 0) _exit(1);
  }
  close(birth->sockets[0]);
  sigprocmask(SIG_SETMASK, &birth->mask, nullptr);
}

// Runs in the new task.
static void await_first_turn(const struct birth *birth) {
  self = birth->task;
  control = birth->sockets[1];
  alarm_us = NEVER;
  await_turn();
  sigprocmask(SIG_SETMASK, &birth->mask, nullptr);
}

pid_t fork(void) {
  struct birth birth;
  if (!self || !start_birth(&birth)) return fail_with(EAGAIN);
  birth.task->pid = ++shared->last_pid;
  birth.task->accept_number = accepted;
  accepted = 0;
  pid_t real_pid = REAL(fork)();
  if (real_pid == 0) {
    close(control);
    close(birth.sockets[0]);
    await_first_turn(&birth);
    return 0;
  }
  birth.task->real_pid = real_pid;
  close(birth.sockets[1]);
  finish_birth(&birth, real_pid > 0);
  return real_pid > 0 ? birth.task->pid : fail_with(EAGAIN);
}

static pthread_key_t birth_key;

// The destructor of `birth_key`. It asks for a second round, so that the thread's other destructors still run in a turn.
static void end_thread(void *birth) {
  static THREAD_LOCAL bool is_second_round;
  if ((is_second_round = !is_second_round)) return (void)pthread_setspecific(birth_key, birth);
  free(birth);
  self = nullptr;
  // A child process of Redis has a copy of the socket.
  if (!IS_MARIADB) shutdown(control, SHUT_RDWR);
  close(control);
}

static void *run_thread(void *argument) {
  struct birth *birth = argument;
  await_first_turn(birth);
  pthread_setspecific(birth_key, birth);
  return birth->run(birth->argument);
}

int pthread_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*run)(void *), void *argument) {
  if (!self) return REAL(pthread_create)(thread, attributes, run, argument);
  static bool has_key;
  has_key = has_key || pthread_key_create(&birth_key, end_thread) == 0;
  struct birth *birth = malloc(sizeof *birth);
  if (!birth || !start_birth(birth)) {
    free(birth);
    return EAGAIN;
  }
  birth->task->is_thread = true;
  birth->task->accept_number = IS_MARIADB ? accepted : 0;
  birth->run = run;
  birth->argument = argument;
  int error = REAL(pthread_create)(thread, attributes, run_thread, birth);
  birth->task->thread = *thread;
  finish_birth(birth, error == 0);
  return error;
}

static struct task *find_process(pid_t pid) {
  for (struct task *task = shared->tasks; task < shared->tasks + shared->task_count; task++)
    if (task->state != FREE && !task->is_thread && task->pid == pid) return task;
  return nullptr;
}

pid_t getpid(void) { return self ? self->pid : FIRST_PID; }

int kill(pid_t pid, int number) {
  // A process group never has more members than its leader.
  struct task *task = self ? find_process(abs(pid)) : nullptr;
  if (!task) return fail_with(ESRCH);
  if (number && task != self) {
    task->due_us = 0;
    task->woken_by = self - shared->tasks;
  }
  return REAL(kill)(task->real_pid, number);
}

pid_t waitpid(pid_t pid, int *status, int options) {
  struct task *wanted = pid > 0 ? find_process(pid) : nullptr;
  if (pid > 0 && !wanted) return fail_with(ECHILD);
  for (;;) {
    bool has_children = false;
    for (struct task *task = shared->tasks + 1; task < shared->tasks + shared->task_count; task++) {
      if (task->state == FREE || task->is_thread || &shared->tasks[task->parent] != self) continue;
      if (wanted && task != wanted) continue;
      has_children = true;
      if (task->state != ZOMBIE) continue;
      task->state = FREE;
      return REAL(waitpid)(task->real_pid, status, 0) < 0 ? -1 : task->pid;
    }
    if (!has_children) return fail_with(ECHILD);
    if (options & WNOHANG) return 0;
    park(NEVER);
  }
}

pid_t wait3(int *status, int options, struct rusage *usage) { return waitpid(-1, status, options); }

int accept4(int listener, __SOCKADDR_ARG peer, socklen_t *size, int flags) {
  int fd = REAL(accept4)(listener, peer, size, flags);
  if (fd < 0) return fd;
  accepted = ++shared->accept_count;
  // The default differs between machines, and decides when a long reply has to wait.
  setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &(int){SOCKET_BUFFER_BYTES}, sizeof(int));
  return fd;
}

int accept(int listener, __SOCKADDR_ARG peer, socklen_t *size) { return accept4(listener, peer, size, 0); }

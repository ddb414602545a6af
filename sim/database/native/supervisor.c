// Usage: supervisor FOLDER LIBRARY [UID GID]
//
// Runs one server at a time in FOLDER, and gives its tasks turns.
#include "request-loop.h"
#include "lockstep.h"
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { CONNECTIONS_MAX = 2048, ARGUMENTS_MAX = 1024, BUSY_INTERVAL_MS = 100, TURNS_PER_BUSY = 1000 };

struct run {
  double now_us, wall_us, seed, sync_min_us, sync_max_us, is_disk_stalled;
};

struct connection {
  int id, fd, accept_number;
  // The index of the task that serves it.
  int owner;
  char *input;
  size_t input_length, input_sent;
  bool must_end;
};

static const char *library;
static uid_t user;
static gid_t group;
static int shared_fd;
static struct shared *shared;
// Each task's control socket, or 0.
static int controls[TASKS_MAX];
static struct connection connections[CONNECTIONS_MAX];
static int connection_count, open_count;
static bool is_stopping;
static struct sockaddr_un address = {.sun_family = AF_UNIX};

void kill_children(void) {
  for (int i = 0; shared && i < shared->task_count; i++) {
    struct task *task = &shared->tasks[i];
    if (task->state == ALIVE && task->real_pid > 0) kill(task->real_pid, SIGKILL);
    if (controls[i]) close(controls[i]);
    controls[i] = 0;
  }
  while (wait(nullptr) > 0 || errno == EINTR) continue;
  for (int i = 0; i < connection_count; i++) {
    close(connections[i].fd);
    free(connections[i].input);
  }
  connection_count = open_count = 0;
  is_stopping = false;
  if (shared) memset(shared, 0, sizeof *shared);
}

static void reply_number(enum reply kind, int id, double number) { reply(kind, id, &number, sizeof number); }

static bool open_as(int fd, const char *path, int flags) { return dup2(open(path, flags | O_CLOEXEC, 0600), fd) == fd; }

[[noreturn]] static void become_server(char **arguments, int control) {
  char preload[64];
  snprintf(preload, sizeof preload, "LD_PRELOAD=/proc/self/fd/%d", LIBRARY_FD);
  bool is_ready = open_as(0, "/dev/null", O_RDONLY) && dup2(2, 1) == 1 && open_as(DATA_FD, "data", O_RDONLY) &&
                  open_as(LIBRARY_FD, library, O_RDONLY) && open_as(UNDO_FD, "undo", O_WRONLY | O_CREAT | O_APPEND) &&
                  dup2(shared_fd, SHARED_FD) >= 0 && dup2(control, CONTROL_FD) >= 0 && chdir("/") == 0;
  if (is_ready && user) is_ready = setgroups(0, nullptr) == 0 && setgid(group) == 0 && setuid(user) == 0;
  if (is_ready) execve(arguments[0], arguments, (char *[]){preload, "TZ=UTC", nullptr});
  perror(arguments[0]);
  _exit(1);
}

// The strings are the socket's path, the pattern of the log's files, and the server's command line.
static void start_server(int seed, char *strings, size_t length) {
  char *parts[ARGUMENTS_MAX + 1] = {};
  int count = 0, sockets[2];
  for (char *next = strings; next < strings + length; next += strlen(next) + 1) {
    require(count < ARGUMENTS_MAX, "too many settings");
    parts[count++] = next;
  }
  snprintf(address.sun_path, sizeof address.sun_path, "data/%s", parts[0]);
  // After a crash, MariaDB would want to connect to its old socket.
  unlink(address.sun_path);
  snprintf(shared->log_pattern, sizeof shared->log_pattern, "%s", parts[1]);
  shared->random = seed;
  shared->last_pid = FIRST_PID;
  require(ftruncate(2, 0) == 0, "ftruncate");
  require(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, sockets) == 0, "socketpair");
  pid_t pid = fork();
  require(pid >= 0, "fork");
  if (pid == 0) become_server(parts + 2, sockets[1]);
  close(sockets[1]);
  controls[0] = sockets[0];
  shared->tasks[shared->task_count++] = (struct task){.state = ALIVE, .pid = FIRST_PID, .real_pid = pid};
}

static void open_connection(int id) {
  int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  require(fd >= 0, "socket");
  if (connection_count == CONNECTIONS_MAX || connect(fd, (struct sockaddr *)&address, sizeof address)) {
    close(fd);
    reply(CLOSED, id, nullptr, 0);
    return;
  }
  setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &(int){SOCKET_BUFFER_BYTES}, sizeof(int));
  connections[connection_count++] = (struct connection){.id = id, .fd = fd, .accept_number = ++open_count};
  shared->tasks[0].due_us = 0;
}

// Passes on as much of the client's input as the socket has room for.
static void feed(struct connection *connection) {
  size_t left = connection->input_length - connection->input_sent;
  ssize_t sent = left ? send(connection->fd, connection->input + connection->input_sent, left, MSG_NOSIGNAL) : 0;
  if (sent < 0) return;
  if (sent > 0 || connection->must_end) shared->tasks[connection->owner].due_us = 0;
  connection->input_sent += sent;
  if (connection->input_sent < connection->input_length) return;
  connection->input_sent = connection->input_length = 0;
  if (connection->must_end) shutdown(connection->fd, SHUT_WR);
  connection->must_end = false;
}

static void add_input(int id, const char *bytes, size_t length, bool is_end) {
  for (struct connection *connection = connections; connection < connections + connection_count; connection++) {
    if (connection->id != id) continue;
    connection->input = realloc(connection->input, connection->input_length + length + 1);
    require(connection->input, "realloc");
    memcpy(connection->input + connection->input_length, bytes, length);
    connection->input_length += length;
    connection->must_end |= is_end;
    feed(connection);
  }
}

// Passes on the server's output. Returns false if the server has closed the connection.
static bool drain(struct connection *connection) {
  static char bytes[SOCKET_BUFFER_BYTES];
  for (size_t total = 0;;) {
    ssize_t length = recv(connection->fd, bytes, sizeof bytes, 0);
    if (length <= 0) return length < 0 && errno == EAGAIN;
    reply(OUTPUT, connection->id, bytes, length);
    total += length;
    // The task may be waiting for room. Many small writes fill a socket long before their sum reaches its size.
    if (total > 512) shared->tasks[connection->owner].due_us = 0;
  }
}

static void exchange_bytes(int owner) {
  int kept = 0;
  for (struct connection *connection = connections; connection < connections + connection_count; connection++) {
    if (connection->owner == owner) feed(connection);
    if (connection->owner != owner || (drain(connection) && controls[owner])) {
      connections[kept++] = *connection;
      continue;
    }
    reply(CLOSED, connection->id, nullptr, 0);
    close(connection->fd);
    free(connection->input);
  }
  connection_count = kept;
}

// The id of the connection for which a task was created, or 0.
static int connection_of(int index) {
  for (int i = 0; index > 0 && i < connection_count; i++)
    if (connections[i].owner == index) return connections[i].id;
  return 0;
}

// Reports a task's total CPU time. The simulator decides when to give up.
static void report_busy(int index) {
  clockid_t clock;
  struct timespec used = {};
  if (clock_getcpuclockid(shared->tasks[index].real_pid, &clock) == 0) clock_gettime(clock, &used);
  double numbers[] = {shared->tasks[index].pid, used.tv_sec * 1e3 + used.tv_nsec / 1e6};
  reply(BUSY, connection_of(index), numbers, sizeof numbers);
}

// Waits until a task parks, and adopts the tasks that it creates. Returns false if it has exited instead.
static bool await_park(int index) {
  for (;;) {
    while (poll(&(struct pollfd){.fd = controls[index], .events = POLLIN}, 1, BUSY_INTERVAL_MS) <= 0) report_busy(index);
    int child;
    alignas(struct cmsghdr) char space[CMSG_SPACE(sizeof(int))];
    struct iovec body = {&child, sizeof child};
    struct msghdr message = {.msg_iov = &body, .msg_iovlen = 1, .msg_control = space, .msg_controllen = sizeof space};
    if (recvmsg(controls[index], &message, MSG_CMSG_CLOEXEC) <= 0) return false;
    if (child == PARKED) return true;
    require(CMSG_FIRSTHDR(&message) && child > 0 && child < TASKS_MAX, "too many open files");
    memcpy(&controls[child], CMSG_DATA(CMSG_FIRSTHDR(&message)), sizeof(int));
    for (int i = 0; i < connection_count; i++)
      if (connections[i].accept_number == shared->tasks[child].accept_number) connections[i].owner = child;
  }
}

static void give_turn(int index) {
  struct task *task = &shared->tasks[index];
  int id = connection_of(index), waker = connection_of(task->woken_by);
  bool was_waiting = task->waits_for_lock;
  task->woken_by = 0;
  task->waits_for_lock = shared->has_started_sync = shared->has_sent = false;
  shared->notes_length = shared->spin_count = 0;
  send(controls[index], "", 1, MSG_NOSIGNAL);
  if (!await_park(index)) {
    close(controls[index]);
    controls[index] = 0;
    task->state = task->is_thread ? FREE : ZOMBIE;
  }
  if (shared->notes_length) reply(TABLES, id, shared->notes, shared->notes_length);
  if (task->waits_for_lock != was_waiting) reply_number(was_waiting ? LOCK_WAIT_END : LOCK_WAIT, id, waker);
  if (shared->has_started_sync) reply(SYNC, id, nullptr, 0);
  exchange_bytes(index);
  struct task *parent = &shared->tasks[task->parent];
  // A thread of Redis reports its work through a pipe, and so does any thread of MariaDB while the server stops.
  if (task->is_thread && (!shared->has_thread_per_connection || is_stopping)) parent->due_us = 0;
  if (task->state != ZOMBIE || parent->state != ALIVE) return;
  parent->dying_child = task->real_pid;
  give_turn(task->parent);
}

// Runs the server until all its tasks wait, and returns when the next one is due. The seed picks among runnable tasks.
static int64_t run_server(const struct run *run) {
  uint64_t random = run->seed;
  if (run->now_us > shared->now_us) shared->now_us = run->now_us;
  shared->wall_ahead_us = run->wall_us - run->now_us;
  shared->is_disk_stalled = run->is_disk_stalled != 0;
  for (int turns = 1; shared->tasks[0].state == ALIVE; turns++) {
    int runnable[TASKS_MAX], count = 0;
    int64_t due_us = NEVER;
    for (int i = 0; i < shared->task_count; i++) {
      const struct task *task = &shared->tasks[i];
      if (task->state != ALIVE) continue;
      if (task->due_us <= shared->now_us) runnable[count++] = i;
      if (task->due_us < due_us) due_us = task->due_us;
    }
    // With a perfect disk, a server listens by the end of its first step.
    if (count == 0 && due_us < NEVER && !shared->is_listening && shared->has_thread_per_connection && run->sync_max_us == 0) {
      shared->now_us = due_us;
      continue;
    }
    if (count == 0) return due_us;
    int index = runnable[next_random(&random) % count];
    shared->sync_us = run->sync_min_us + next_random(&random) % (uint64_t)(run->sync_max_us - run->sync_min_us + 1);
    if (turns % TURNS_PER_BUSY == 0) report_busy(index);
    give_turn(index);
  }
  kill_children();
  reply(EXITED, 0, nullptr, 0);
  return NEVER;
}

// MariaDB takes its signals in a thread of its own.
static void interrupt_server(void) {
  bool has_threads = shared->has_thread_per_connection;
  is_stopping = true;
  if (shared->tasks[0].state == ALIVE) kill(shared->tasks[0].real_pid, has_threads ? SIGTERM : SIGINT);
  for (int i = 0; i < (has_threads ? shared->task_count : 1); i++) shared->tasks[i].due_us = 0;
}

void handle(struct header request, void *body) {
  switch (request.kind) {
  case START:
    start_server(request.id, body, request.length);
    break;
  case OPEN:
    open_connection(request.id);
    break;
  case INPUT:
  case END:
    add_input(request.id, body, request.length, request.kind == END);
    break;
  case RUN:
    reply_number(DONE, 0, run_server(body));
    break;
  case INTERRUPT:
    interrupt_server();
    break;
  case KILL:
    kill_children();
    reply_number(DONE, 0, NEVER);
  }
}

int main(int argc, char **argv) {
  // Without arguments, it only shows that this build runs on this machine.
  if (argc < 3) return 0;
  library = argv[2];
  if (argc == 5) {
    user = atoi(argv[3]);
    group = atoi(argv[4]);
  }
  adopt_folder(argv[1]);
  shared_fd = memfd_create("lockstep", MFD_CLOEXEC);
  require(ftruncate(shared_fd, sizeof *shared) == 0, "memfd_create");
  void *memory = mmap(nullptr, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED, shared_fd, 0);
  require(memory != MAP_FAILED, "mmap");
  shared = memory;
  serve_requests();
}

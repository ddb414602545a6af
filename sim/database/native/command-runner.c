// Usage: command-runner FOLDER USUAL_PORT
//
// Runs a migration command, and relays its connections to the simulator, whose thread cannot use sockets while it
// blocks. The first reply has the port on which the runner listens.
#include "command-isolation.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

// The first places in `watched`. The connections follow.
enum { LISTENER, NOTIFICATIONS, CONSOLE, FIRST_CONNECTION, WATCHED_MAX = 512 };
enum { STRINGS_MAX = 4096, WAIT_MS = 20 };

// The command's standard output and error count as the connection with the id 0.
static struct connection {
  int id;
  char *pending;
  size_t length, sent;
  bool must_end;
} connections[WATCHED_MAX];
static struct pollfd watched[WATCHED_MAX];
static struct destinations allowed;
static pid_t command;
static bool must_isolate;

// Orphans become children of the runner, so this also ends the command's daemons.
void kill_children(void) {
  do {
    DIR *processes = opendir("/proc");
    if (!processes) return;
    for (struct dirent *entry; (entry = readdir(processes));) {
      pid_t pid = atoi(entry->d_name);
      bool is_running_child = pid > 0 && waitpid(pid, nullptr, WNOHANG) == 0;
      if (is_running_child) kill(pid, SIGKILL);
    }
    closedir(processes);
    usleep(1000);
  } while (waitpid(-1, nullptr, WNOHANG) >= 0);
}

// This runs in a thread of its own, so that the runner is not isolated itself.
static void *launch(void *argument) {
  char **parts = argument;
  if (must_isolate && (watched[NOTIFICATIONS].fd = isolate_thread()) < 0) {
    reply(UNSUPPORTED, errno, "seccomp", strlen("seccomp"));
    return nullptr;
  }
  int console[2];
  require(pipe2(console, O_CLOEXEC) == 0 && (command = fork()) >= 0, "fork");
  if (command == 0) {
    signal(SIGPIPE, SIG_DFL);
    bool is_ready = dup2(open("/dev/null", O_RDONLY | O_CLOEXEC), 0) == 0 && dup2(console[1], 1) == 1 && dup2(1, 2) == 2;
    if (is_ready && setsid() >= 0 && chdir(parts[0]) == 0) execve("/bin/sh", (char *[]){"sh", "-c", parts[1], nullptr}, parts + 2);
    perror(parts[0]);
    _exit(127);
  }
  close(console[1]);
  watched[CONSOLE].fd = console[0];
  return nullptr;
}

// The strings are the working directory, the command and its environment.
static void start_command(char *strings, size_t length) {
  char *parts[STRINGS_MAX + 1] = {};
  int count = 0;
  for (char *next = strings; next < strings + length; next += strlen(next) + 1) {
    require(count < STRINGS_MAX, "too many environment variables");
    parts[count++] = next;
  }
  pthread_t thread;
  require(pthread_create(&thread, nullptr, launch, parts) == 0 && pthread_join(thread, nullptr) == 0, "pthread_create");
}

// The server trusts every client, and the machine's other users can reach the port.
static bool is_own_user(const char *table, const struct sockaddr_in *peer) {
  char wanted[2][16], line[256], from[64], to[64];
  snprintf(wanted[0], sizeof *wanted, "%08X:%04X", peer->sin_addr.s_addr, ntohs(peer->sin_port));
  snprintf(wanted[1], sizeof *wanted, "%08X:%04X", allowed.server.sin_addr.s_addr, ntohs(allowed.server.sin_port));
  FILE *sockets = fopen(table, "re");
  bool is_own = false;
  for (unsigned long user, inode; sockets && !is_own && fgets(line, sizeof line, sockets);)
    is_own = sscanf(line, "%*s %63s %63s %*s %*s %*s %*s %lu %*s %lu", from, to, &user, &inode) == 4 &&
             strstr(from, wanted[0]) && strstr(to, wanted[1]) && inode != 0 && user == geteuid();
  if (sockets) fclose(sockets);
  return is_own;
}

static void accept_connection(void) {
  static int last_id;
  struct sockaddr_in peer;
  int fd = accept4(watched[LISTENER].fd, &peer, &(socklen_t){sizeof peer}, SOCK_CLOEXEC | SOCK_NONBLOCK);
  if (fd < 0) return;
  int place = FIRST_CONNECTION;
  while (place < WATCHED_MAX && watched[place].fd >= 0) place++;
  // The kernel can skip a line of these tables while other sockets close.
  for (int tries = 0; place < WATCHED_MAX && tries < 3; tries++) {
    if (!is_own_user("/proc/net/tcp", &peer) && !is_own_user("/proc/net/tcp6", &peer)) continue;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    watched[place] = (struct pollfd){.fd = fd, .events = POLLIN};
    connections[place].id = ++last_id;
    reply(OPENED, last_id, nullptr, 0);
    return;
  }
  close(fd);
}

static void send_pending(int place) {
  struct connection *connection = &connections[place];
  ssize_t sent = write(watched[place].fd, connection->pending + connection->sent, connection->length - connection->sent);
  if (sent > 0) connection->sent += sent;
  if (connection->sent == connection->length) connection->sent = connection->length = 0;
  if (connection->length == 0 && connection->must_end) shutdown(watched[place].fd, SHUT_WR);
  watched[place].events = connection->length ? POLLIN | POLLOUT : POLLIN;
}

static void add_pending(int place, struct header request, const void *body) {
  struct connection *connection = &connections[place];
  require((connection->pending = realloc(connection->pending, connection->length + request.length + 1)), "realloc");
  memcpy(connection->pending + connection->length, body, request.length);
  connection->length += request.length;
  connection->must_end |= request.kind == END;
  send_pending(place);
}

static void receive(int place) {
  static char bytes[65536];
  ssize_t length = read(watched[place].fd, bytes, sizeof bytes);
  if (length > 0) reply(OUTPUT, connections[place].id, bytes, length);
  // A redirected socket has lost its TCP_NODELAY, so its next write may wait for this acknowledgement.
  setsockopt(watched[place].fd, IPPROTO_TCP, TCP_QUICKACK, &(int){1}, sizeof(int));
  if (length > 0 || (length < 0 && errno == EAGAIN)) return;
  if (place != CONSOLE) reply(CLOSED, connections[place].id, nullptr, 0);
  close(watched[place].fd);
  watched[place].fd = -1;
  free(connections[place].pending);
  connections[place] = (struct connection){0};
}

// Waits briefly for events. The exit is reported after everything that the command has written.
static void report_events(void) {
  static int exit_code = -1;
  int status;
  for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
    if (pid != command) continue;
    exit_code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    kill_children();
  }
  int ready = poll(watched, WATCHED_MAX, WAIT_MS);
  if (ready == 0 && exit_code >= 0) reply(EXITED, exit_code, nullptr, 0);
  if (ready <= 0) return;
  if (watched[LISTENER].revents) accept_connection();
  if (watched[NOTIFICATIONS].revents & POLLIN) decide_connect(watched[NOTIFICATIONS].fd, &allowed);
  if (watched[NOTIFICATIONS].revents & POLLHUP) watched[NOTIFICATIONS].fd = -1;
  for (int place = CONSOLE; place < WATCHED_MAX; place++) {
    if (watched[place].revents & POLLOUT) send_pending(place);
    if (watched[place].revents & ~POLLOUT) receive(place);
  }
}

void handle(struct header request, void *body) {
  if (request.kind == START) {
    must_isolate = request.id;
    start_command(body, request.length);
  } else if (request.kind == RUN) {
    report_events();
    reply(DONE, 0, nullptr, 0);
  } else {
    for (int place = FIRST_CONNECTION; place < WATCHED_MAX; place++)
      if (connections[place].id == request.id) add_pending(place, request, body);
  }
}

int main(int argc, char **argv) {
  if (argc < 3) return 0;
  adopt_folder(argv[1]);
  allowed = (struct destinations){{.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}}, atoi(argv[2]), argv[1]};
  for (int place = 0; place < WATCHED_MAX; place++) watched[place] = (struct pollfd){.fd = -1, .events = POLLIN};
  int listener = watched[LISTENER].fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  socklen_t size = sizeof allowed.server;
  require(bind(listener, &allowed.server, size) == 0 && listen(listener, WATCHED_MAX) == 0, "listen");
  require(getsockname(listener, &allowed.server, &size) == 0, "getsockname");
  reply(DONE, ntohs(allowed.server.sin_port), nullptr, 0);
  serve_requests();
}

// The memory that the supervisor shares with a server. It needs no lock, because only one of them runs at a time.
#pragma once
#define _GNU_SOURCE
#include <stdint.h>
#include <sys/types.h>

#define NEVER ((int64_t)1 << 52)

// A server inherits these descriptors. It reaches its files through them, so it never sees a path that varies.
enum { DATA_FD = 20, LIBRARY_FD, SHARED_FD, CONTROL_FD, UNDO_FD };
enum { TASKS_MAX = 2048, FIRST_PID = 1000, SOCKET_BUFFER_BYTES = 65536 };

// A process or a thread of the server. The first task is its main process.
struct task {
  enum { FREE, ALIVE, ZOMBIE } state;
  bool is_thread;
  // The index of the task that created this one.
  int parent;
  // The id that the server sees, and the kernel's.
  pid_t pid, real_pid;
  pthread_t thread;
  // A child that is exiting. The task waits for it, so that SIGCHLD always arrives in the same turn.
  pid_t dying_child;
  int64_t due_us;
  // The semaphore, condition variable or lock that the task waits for.
  const void *waits_on;
  // The connection for which the task was created, counted from 1 in the order of acceptance, or 0.
  int accept_number;
  bool waits_for_lock;
  // The index of the task that signalled this one since its last turn, or 0.
  int woken_by;
};

struct shared {
  int64_t now_us, wall_ahead_us;
  // How long a sync of the log takes if it starts in this turn.
  int64_t sync_us;
  bool is_disk_stalled;
  bool has_started_sync;
  bool has_thread_per_connection, is_listening;
  // How often the task has locked the same few mutexes in this turn.
  int spin_count;
  // Whether the task has sent output in this turn, and what it has noted about the tables that it uses.
  bool has_sent;
  size_t notes_length;
  char notes[8192];
  uint64_t random;
  pid_t last_pid;
  int accept_count;
  // Matches the paths of the write-ahead log's files.
  char log_pattern[64];
  // No task has this index or a higher one.
  int task_count;
  struct task tasks[TASKS_MAX];
};

// A task sends an int on its control socket: PARKED, or the index of a new task along with that task's control socket.
enum { PARKED = -1 };

// SplitMix64.
static inline uint64_t next_random(uint64_t *state) {
  uint64_t z = *state += 0x9e3779b97f4a7c15;
  z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9;
  z = (z ^ (z >> 27)) * 0x94d049bb133111eb;
  return z ^ (z >> 31);
}

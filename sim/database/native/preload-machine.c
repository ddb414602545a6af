// Hides the real machine: its clocks, randomness, network, programs and System V memory.
#include "preload.h"
#include <netdb.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/shm.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>

enum { CLOCK_READS_MAX = 100 };
int64_t clock_reads;

int clock_gettime(clockid_t clock, struct timespec *result) {
  if (!self) return syscall(SYS_clock_gettime, clock, result);
  bool is_wall = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
  int64_t us = shared->now_us + (is_wall ? shared->wall_ahead_us : 0);
  // MariaDB starts by reading each clock until it ticks, up to ten million times.
  if (IS_MARIADB && !shared->is_listening && ++clock_reads > CLOCK_READS_MAX) us += clock_reads * 1000;
  *result = (struct timespec){us / 1000000, us % 1000000 * 1000};
  return 0;
}

int gettimeofday(struct timeval *result, void *zone) {
  struct timespec now;
  // Two transactions never get the same timestamp, and a loop that watches the clock ends. Start-up is exempt, because
  // it logs warnings that depend on the machine.
  if (self && shared->accept_count > 0) shared->now_us++;
  clock_gettime(CLOCK_REALTIME, &now);
  *result = (struct timeval){now.tv_sec, now.tv_nsec / 1000};
  if (zone) memset(zone, 0, sizeof(struct timezone));
  return 0;
}

time_t time(time_t *result) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  if (result) *result = now.tv_sec;
  return now.tv_sec;
}

int getrusage(__rusage_who_t who, struct rusage *usage) {
  memset(usage, 0, sizeof *usage);
  return 0;
}

static void fill_randomly(unsigned char *bytes, size_t count) {
  for (size_t i = 0; i < count; i++) bytes[i] = next_random(&shared->random);
}

ssize_t getrandom(void *bytes, size_t count, unsigned flags) {
  if (!self) return syscall(SYS_getrandom, bytes, count, flags);
  fill_randomly(bytes, count);
  return count;
}

// OpenSSL, from which PostgreSQL takes its randomness.
int RAND_bytes(unsigned char *bytes, int count) { return getrandom(bytes, count, 0) == count; }
int RAND_status(void) { return 1; }
int RAND_poll(void) { return 1; }

// libuuid, which the extension uuid-ossp uses.
void uuid_generate_random(unsigned char *uuid) {
  fill_randomly(uuid, 16);
  uuid[6] = (uuid[6] & 0x0f) | 0x40;
  uuid[8] = (uuid[8] & 0x3f) | 0x80;
}

void uuid_generate_time(unsigned char *uuid) {
  // Version 1 counts units of 100 ns since 1582, and stores the low bits first.
  static const int shifts[] = {24, 16, 8, 0, 40, 32, 56, 48};
  uint64_t ticks = (++shared->now_us + shared->wall_ahead_us) * 10 + 0x01b21dd213814000;
  uuid_generate_random(uuid);
  for (int i = 0; i < 8; i++) uuid[i] = ticks >> shifts[i];
  uuid[6] |= 0x10;
}

FILE *fopen(const char *path, const char *mode) {
  static unsigned char bytes[256];
  // Valkey reads the processor's cycle counter instead of the clock if this file says that the counter is steady.
  if (strcmp(path, "/proc/cpuinfo") == 0) path = "/dev/null";
  if (!self || strcmp(path, "/dev/urandom") != 0) return REAL(fopen)(path, mode);
  fill_randomly(bytes, sizeof bytes);
  return fmemopen(bytes, sizeof bytes, "r");
}

FILE *fopen64(const char *path, const char *mode) { return fopen(path, mode); }

// On ARM, Redis tests this advice at start-up with a child process, for which it waits outside of any turn.
int madvise(void *address, size_t size, int advice) {
  return advice == MADV_FREE ? fail_with(EINVAL) : syscall(SYS_madvise, address, size, advice);
}

// dblink, a foreign table, REPLICAOF or COPY PROGRAM could otherwise reach a real database.
int socket(int domain, int type, int protocol) {
  return domain == AF_UNIX ? REAL(socket)(domain, type, protocol) : fail_with(EACCES);
}

int connect(int fd, __CONST_SOCKADDR_ARG address, socklen_t size) { return fail_with(EACCES); }

int getaddrinfo(const char *host, const char *service, const struct addrinfo *hints, struct addrinfo **result) {
  return EAI_FAIL;
}

int system(const char *command) { return fail_with(EACCES); }

FILE *popen(const char *command, const char *mode) {
  errno = EACCES;
  return nullptr;
}

// A System V segment would outlive a crash. PostgreSQL shares its only segment by forking, so anonymous memory will do.
static size_t segment_bytes;

int shmget(key_t key, size_t size, int flags) {
  segment_bytes = size;
  return 1;
}

void *shmat(int id, const void *address, int flags) {
  return mmap(nullptr, segment_bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
}

int shmdt(const void *address) { return munmap((void *)address, segment_bytes); }

int shmctl(int id, int command, struct shmid_ds *status) { return command == IPC_RMID ? 0 : fail_with(EINVAL); }

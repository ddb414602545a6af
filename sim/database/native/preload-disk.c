// A sync of the write-ahead log takes virtual time. Until it ends, the undo file holds what the log's writes replaced,
// so that a power loss can revert them. Other files keep all their writes, which a real power loss may also do.
#include "preload.h"
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/uio.h>

enum { STALL_POLL_US = 20000 };

// Returns the length of the path if the descriptor is a file of the log, and otherwise 0.
static size_t log_path(int fd, char path[PATH_MAX], struct stat *status) {
  char link[32];
  if (!self || fstat(fd, status) || !S_ISREG(status->st_mode)) return 0;
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  ssize_t length = readlink(link, path, PATH_MAX - 1);
  if (length < 0) return 0;
  path[length] = 0;
  return fnmatch(shared->log_pattern, path, 0) == 0 ? length : 0;
}

// server/data-folder.ts reads these records. A negative offset stands for the end of the file.
static void save_undo(int fd, off_t offset, size_t count) {
  char path[PATH_MAX];
  struct stat status;
  size_t path_length = log_path(fd, path, &status);
  if (!path_length) return;
  char *old = offset < 0 ? nullptr : malloc(count);
  ssize_t old_length = old ? pread(fd, old, count, offset) : 0;
  if (old_length < 0) old_length = 0;
  double header[] = {path_length, old_length, offset, status.st_size};
  struct iovec parts[] = {{header, sizeof header}, {path, path_length}, {old, old_length}};
  if (writev(UNDO_FD, parts, 3) < 0) abort();
  free(old);
}

ssize_t write(int fd, const void *bytes, size_t count) {
  save_undo(fd, -1, count);
  return REAL(write)(fd, bytes, count);
}

ssize_t pwrite(int fd, const void *bytes, size_t count, off_t offset) {
  save_undo(fd, offset, count);
  return REAL(pwrite)(fd, bytes, count, offset);
}

ssize_t pwrite64(int fd, const void *bytes, size_t count, off64_t offset) { return pwrite(fd, bytes, count, offset); }

int fsync(int fd) {
  char path[PATH_MAX];
  struct stat status;
  if (!log_path(fd, path, &status)) return 0;
  shared->has_started_sync = true;
  // Other sessions run meanwhile, and do not see the committing transaction's rows yet.
  sleep_us(shared->sync_us);
  while (shared->is_disk_stalled) sleep_us(STALL_POLL_US);
  return ftruncate(UNDO_FD, 0);
}

int fdatasync(int fd) { return fsync(fd); }

int syncfs(int fd) { return ftruncate(UNDO_FD, 0); }

int sync_file_range(int fd, off64_t offset, off64_t count, unsigned flags) { return 0; }

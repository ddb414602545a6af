#include "request-loop.h"
#include <dirent.h>
#include <errno.h>
#include <ftw.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

static const char *folder;

static int remove_entry(const char *path, const struct stat *status, int type, struct FTW *place) {
  remove(path);
  return 0;
}

[[noreturn]] static void quit(void) {
  kill_children();
  nftw(folder, remove_entry, 16, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
  _exit(0);
}

void require(bool is_fine, const char *operation) {
  if (is_fine) return;
  fprintf(stderr, "%s: %s\n", operation, strerror(errno));
  quit();
}

void reply(enum reply kind, int id, const void *bytes, size_t length) {
  fwrite(&(struct header){kind, id, length}, sizeof(struct header), 1, stdout);
  if (length) fwrite(bytes, 1, length, stdout);
  if (kind == DONE || kind == BUSY) fflush(stdout);
  if (ferror(stdout)) quit();
}

// Native code in the simulator's process may have opened files without close-on-exec. They would count against the
// server's limit on open files, and a command must not get them.
static void close_inherited_files(void) {
  DIR *files = opendir("/proc/self/fd");
  require(files, "opendir");
  for (struct dirent *entry; (entry = readdir(files));) {
    int fd = atoi(entry->d_name);
    if (fd > STDERR_FILENO && fd != dirfd(files)) close(fd);
  }
  closedir(files);
}

void adopt_folder(const char *path) {
  folder = path;
  // Never adopt, and later remove, a folder that the simulator did not make.
  if (chdir(folder) || access("requests", F_OK)) _exit(1);
  close_inherited_files();
  signal(SIGPIPE, SIG_IGN);
  // The children of a killed child become ours, so that `wait` sees the last of them end.
  prctl(PR_SET_CHILD_SUBREAPER, 1);
}

[[noreturn]] void serve_requests(void) {
  for (struct header request; fread(&request, sizeof request, 1, stdin) == 1;) {
    void *body = malloc(request.length + 1);
    require(body && fread(body, 1, request.length, stdin) == (size_t)request.length, "read");
    handle(request, body);
    free(body);
  }
  quit();
}

// What the supervisor and the command runner share. Requests arrive on standard input, and replies leave on standard
// output (see server/frames.ts). When the simulator goes away for any reason, a program kills its children and removes
// its folder.
#pragma once
#define _GNU_SOURCE
#include <stddef.h>
#include <stdint.h>

enum request { START, OPEN, INPUT, END, RUN, INTERRUPT, KILL };
enum reply { DONE, OUTPUT, CLOSED, LOCK_WAIT, LOCK_WAIT_END, SYNC, BUSY, EXITED, OPENED, REFUSED, UNSUPPORTED, TABLES };

struct header {
  int32_t kind, id, length;
};

// Each program defines these two.
void handle(struct header request, void *body);
void kill_children(void);

void adopt_folder(const char *path);
[[noreturn]] void serve_requests(void);
// Logs the failed operation and exits, unless `is_fine`.
void require(bool is_fine, const char *operation);
void reply(enum reply kind, int id, const void *bytes, size_t length);

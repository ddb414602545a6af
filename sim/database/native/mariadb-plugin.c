// The library is also an audit plugin, through which MariaDB reports the tables that each statement opens. The structures
// follow the plugin interface 0x0302.
#include "preload.h"
#include <stdio.h>
#include <sys/socket.h>

enum { GENERAL_CLASS = 0, CONNECTION_CLASS = 1, TABLE_CLASS = 15, CONNECT = 0, DISCONNECT = 1, TABLE_LOCK = 0 };
enum { AUDIT_PLUGIN = 5, LICENSE_BSD = 2, STABLE = 5, UNSIGNED_STATUS = 2, NOTE_BYTES_MAX = 1024 };
// A session's random generator is within this many words of its start.
enum { SESSION_WORDS = 1024, SEED_LIMIT = 0x3fffffff };

struct string {
  const char *bytes;
  size_t length;
};

struct table_event {
  unsigned kind;
  unsigned long session_id;
  const char *login[7];
  struct string database, table, new_database, new_table;
  int is_read_only;
};

[[gnu::weak]] double thd_rnd(void *session);
[[gnu::weak]] int thd_tx_isolation(const void *session);
[[gnu::weak]] bool has_temporary_tables(void *session) __asm__("_ZN3THD24has_thd_temporary_tablesEv");

// No query shows another session's temporary tables, so a status variable counts the sessions that have any.
static unsigned temporary_sessions;

static void count_temporary_tables(bool has_any) {
  static THREAD_LOCAL bool had_any;
  temporary_sessions += has_any - had_any;
  had_any = has_any;
}

// MariaDB seeds RAND() with the session's address, which varies. The generator is the two words that a draw changes.
static void seed_session(unsigned long *session) {
  static unsigned long before[SESSION_WORDS];
  memcpy(before, session, sizeof before);
  thd_rnd(session);
  for (int i = 0; i < SESSION_WORDS; i++)
    if (session[i] != before[i]) session[i] = next_random(&shared->random) % SEED_LIMIT;
}

static void note_table(void *session, const struct table_event *event) {
  bool is_read = event->kind == TABLE_LOCK && event->is_read_only;
  if (is_read && strcmp(event->database.bytes, "mysql") == 0) return;
  // The supervisor passes on a turn's notes before its output. With a pipeline, that output is for an earlier statement.
  if (shared->has_sent || shared->notes_length > sizeof shared->notes - NOTE_BYTES_MAX) park(0);
  char mode = is_read ? 'r' : event->kind == TABLE_LOCK ? 'w' : 'd';
  // lockstep.ts reads these notes.
  shared->notes_length += 1 + sprintf(shared->notes + shared->notes_length, "%c%d%.400s%c%.400s", mode,
                                      thd_tx_isolation(session), event->database.bytes, 0, event->table.bytes);
}

static void notify(void *session, unsigned event_class, const void *event) {
  if (!self || !self->accept_number) return;
  if (event_class == TABLE_CLASS) note_table(session, event);
  else if (event_class == GENERAL_CLASS) count_temporary_tables(session && has_temporary_tables(session));
  else if (*(const unsigned *)event == CONNECT) seed_session(session);
  else if (*(const unsigned *)event == DISCONNECT) count_temporary_tables(false);
}

ssize_t send(int fd, const void *bytes, size_t count, int flags) {
  if (self) shared->has_sent = true;
  return REAL(send)(fd, bytes, count, flags);
}

// The plugin has no file of its own.
void *dlopen(const char *path, int flags) { return REAL(dlopen)(path && strstr(path, "/orrery.so") ? getenv("LD_PRELOAD") : path, flags); }

static struct {
  int version;
  void *release;
  typeof(notify) *notify;
  unsigned long classes;
} audit = {0x0302, nullptr, notify, 1 << GENERAL_CLASS | 1 << CONNECTION_CLASS | 1 << TABLE_CLASS};

static struct {
  const char *name;
  void *value;
  int type;
} status[] = {{"orrery_temporary_sessions", &temporary_sessions, UNSIGNED_STATUS}, {}};

struct plugin {
  int type;
  void *audit;
  const char *name, *author, *description;
  int license;
  void *start, *stop;
  unsigned version;
  void *status, *settings;
  const char *version_name;
  unsigned maturity;
} _maria_plugin_declarations_[] = {{AUDIT_PLUGIN, &audit, "orrery", "", "", LICENSE_BSD, .status = status, .version_name = "1", .maturity = STABLE}, {}};

int _maria_plugin_interface_version_ = 0x0100, _maria_sizeof_struct_st_plugin_ = sizeof(struct plugin);

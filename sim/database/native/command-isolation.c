// A seccomp filter passes every connect() to the runner, and forbids the other ways to address a peer. It needs no
// privileges, and also holds for static binaries. If the runner dies, connect() fails.
#include "command-isolation.h"
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <unistd.h>

#if defined(__x86_64__)
#define ARCHITECTURE AUDIT_ARCH_X86_64
#elif defined(__AARCH64EL__)
#define ARCHITECTURE AUDIT_ARCH_AARCH64
#endif

#if defined(ARCHITECTURE) && defined(SECCOMP_IOCTL_NOTIF_ADDFD)

#define LOAD(field) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
#define RETURN(action) BPF_STMT(BPF_RET | BPF_K, action)
// Runs the next `count` instructions only if the loaded value passes, or fails, the test.
#define IF(test, value, count) BPF_JUMP(BPF_JMP | test | BPF_K, value, 0, count)
#define UNLESS(test, value, count) BPF_JUMP(BPF_JMP | test | BPF_K, value, count, 0)
#define ALLOW RETURN(SECCOMP_RET_ALLOW)
#define FAIL(error) RETURN(SECCOMP_RET_ERRNO | error)
// TCP Fast Open connects without connect().
#define FORBID_FAST_OPEN(call, flags) IF(BPF_JEQ, call, 4), LOAD(flags), IF(BPF_JSET, MSG_FASTOPEN, 1), FAIL(EOPNOTSUPP), ALLOW

enum { FIRST_X32_CALL = 0x40000000 };

static struct sock_filter rules[] = {
    LOAD(arch),
    UNLESS(BPF_JEQ, ARCHITECTURE, 1), FAIL(ENOSYS),
    LOAD(nr),
    IF(BPF_JGE, FIRST_X32_CALL, 1), FAIL(ENOSYS),
    IF(BPF_JEQ, SYS_io_uring_setup, 1), FAIL(ENOSYS),
    IF(BPF_JEQ, SYS_connect, 1), RETURN(SECCOMP_RET_USER_NOTIF),
    FORBID_FAST_OPEN(SYS_sendto, args[3]),
    FORBID_FAST_OPEN(SYS_sendmsg, args[2]),
    FORBID_FAST_OPEN(SYS_sendmmsg, args[3]),
    UNLESS(BPF_JEQ, SYS_socket, 2), UNLESS(BPF_JEQ, SYS_socketpair, 1), ALLOW,
    // The remaining rules allow only sockets that must connect before they send. Netlink lists the network interfaces.
    LOAD(args[2]),
    UNLESS(BPF_JEQ, 0, 2), UNLESS(BPF_JEQ, IPPROTO_TCP, 1), FAIL(EACCES),
    LOAD(args[0]),
    IF(BPF_JEQ, AF_NETLINK, 1), ALLOW,
    UNLESS(BPF_JEQ, AF_UNIX, 3), UNLESS(BPF_JEQ, AF_INET, 2), UNLESS(BPF_JEQ, AF_INET6, 1), FAIL(EACCES),
    LOAD(args[1]),
    BPF_STMT(BPF_ALU | BPF_AND | BPF_K, ~(SOCK_CLOEXEC | SOCK_NONBLOCK)),
    IF(BPF_JEQ, SOCK_STREAM, 1), ALLOW,
    IF(BPF_JEQ, SOCK_SEQPACKET, 3), LOAD(args[0]), IF(BPF_JEQ, AF_UNIX, 1), ALLOW,
    FAIL(EACCES),
};

union address {
  struct sockaddr any;
  struct sockaddr_in v4;
  struct sockaddr_in6 v6;
  struct sockaddr_un local;
  // The last byte stays zero, and terminates a path.
  char bytes[sizeof(struct sockaddr_un) + 1];
};

int isolate_thread(void) {
  struct sock_fprog program = {sizeof rules / sizeof *rules, rules};
  if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)) return -1;
  int notifications = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER, &program);
  if (notifications < 0) return -1;
  // A kernel that can replace descriptors replies that no call is waiting.
  ioctl(notifications, SECCOMP_IOCTL_NOTIF_ADDFD, &(struct seccomp_notif_addfd){0});
  return errno == ENOENT ? notifications : -1;
}

static bool is_loopback(const union address *to) {
  const struct in6_addr *v6 = &to->v6.sin6_addr;
  if (to->any.sa_family == AF_INET) return to->v4.sin_addr.s_addr == INADDR_ANY || ntohl(to->v4.sin_addr.s_addr) >> 24 == 127;
  return to->any.sa_family == AF_INET6 && (IN6_IS_ADDR_LOOPBACK(v6) || (IN6_IS_ADDR_V4MAPPED(v6) && v6->s6_addr[12] == 127));
}

static bool is_in_folder(const union address *to, const char *folder) {
  char path[PATH_MAX];
  if (to->any.sa_family != AF_UNIX || to->local.sun_path[0] != '/' || !realpath(to->local.sun_path, path)) return false;
  return strncmp(path, folder, strlen(folder)) == 0 && path[strlen(folder)] == '/';
}

// Replaces the caller's socket with one that is connected to the private server.
static bool redirect(int notifications, const struct seccomp_notif *call, const struct sockaddr_in *server) {
  char path[64];
  unsigned flags;
  snprintf(path, sizeof path, "/proc/%u/fdinfo/%d", call->pid, (int)call->data.args[0]);
  FILE *info = fopen(path, "re");
  if (!info) return false;
  bool has_flags = fscanf(info, "pos: %*d flags: %o", &flags) == 1;
  fclose(info);
  if (!has_flags) return false;
  int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  struct seccomp_notif_addfd swap = {call->id, SECCOMP_ADDFD_FLAG_SETFD, fd, call->data.args[0], flags & O_CLOEXEC};
  bool is_done = connect(fd, server, sizeof *server) == 0 && fcntl(fd, F_SETFL, flags & O_NONBLOCK) == 0 &&
                 ioctl(notifications, SECCOMP_IOCTL_NOTIF_ADDFD, &swap) >= 0;
  close(fd);
  return is_done;
}

static void report_refusal(const union address *to) {
  char name[sizeof *to] = "an unknown address";
  int family = to->any.sa_family;
  if (family == AF_INET) inet_ntop(family, &to->v4.sin_addr, name, sizeof name);
  if (family == AF_INET6) inet_ntop(family, &to->v6.sin6_addr, name, sizeof name);
  if (family == AF_UNIX) snprintf(name, sizeof name, "%c%s", to->local.sun_path[0] ?: '@', to->local.sun_path + 1);
  reply(REFUSED, family == AF_INET || family == AF_INET6 ? ntohs(to->v4.sin_port) : 0, name, strlen(name));
}

void decide_connect(int notifications, const struct destinations *allowed) {
  struct seccomp_notif call = {};
  if (ioctl(notifications, SECCOMP_IOCTL_NOTIF_RECV, &call)) return;
  union address to = {.bytes = {0}};
  socklen_t length = call.data.args[2];
  if (length > sizeof to.local) length = sizeof to.local;
  struct iovec here = {&to, length}, there = {(void *)call.data.args[1], length};
  if (process_vm_readv(call.pid, &here, 1, &there, 1, 0) < 0 && (errno == EPERM || errno == ENOSYS))
    reply(UNSUPPORTED, errno, "process_vm_readv", strlen("process_vm_readv"));
  struct seccomp_notif_resp response = {.id = call.id};
  bool has_server_port = to.v4.sin_port == allowed->server.sin_port || ntohs(to.v4.sin_port) == allowed->usual_port;
  if (is_in_folder(&to, allowed->folder)) response.flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE;
  else if (!is_loopback(&to) || !has_server_port || !redirect(notifications, &call, &allowed->server)) {
    response.error = -ECONNREFUSED;
    report_refusal(&to);
  }
  ioctl(notifications, SECCOMP_IOCTL_NOTIF_SEND, &response);
}

#else

int isolate_thread(void) {
  errno = ENOSYS;
  return -1;
}

void decide_connect(int notifications, const struct destinations *allowed) {}

#endif

// Keeps a command and all its descendants from connecting to anything but the private server.
#pragma once
#include "request-loop.h"
#include <netinet/in.h>

struct destinations {
  // Where the private server listens.
  struct sockaddr_in server;
  // Connections to this port on loopback go to the private server too.
  int usual_port;
  // The Unix sockets in this folder are the command's own.
  const char *folder;
};

// Isolates the calling thread and the programs that it starts. Returns a descriptor that is readable while one of them
// waits in connect(), or -1 with errno.
int isolate_thread(void);
// Allows, redirects or refuses one waiting connect().
void decide_connect(int notifications, const struct destinations *allowed);

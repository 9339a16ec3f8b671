#define _GNU_SOURCE
#include "CRaftSystem.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

/// Opens a Unix socket, and fills in the address for the given path.
static int open_socket(const char *path, struct sockaddr_un *address) {
    memset(address, 0, sizeof *address);
    address->sun_family = AF_UNIX;
    if (strlen(path) >= sizeof address->sun_path) {
        errno = ENAMETOOLONG;
        return -1;
    }
    strcpy(address->sun_path, path);
    return socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
}

/// Returns the descriptor if its setup succeeded, and otherwise closes it and returns −1.
static int finish(int descriptor, bool is_ready) {
    if (is_ready) return descriptor;
    int reason = errno;
    close(descriptor);
    errno = reason;
    return -1;
}

int csystem_listen_at(const char *path) {
    struct sockaddr_un address;
    int descriptor = open_socket(path, &address);
    if (descriptor == -1) return -1;
    // It is safe to change the mode after `bind`, because clients cannot connect before `listen`.
    return finish(
        descriptor, bind(descriptor, (struct sockaddr *)&address, sizeof address) == 0
                        && chmod(path, 0666) == 0 && listen(descriptor, SOMAXCONN) == 0);
}

int csystem_connect_at(const char *path) {
    struct sockaddr_un address;
    int descriptor = open_socket(path, &address);
    if (descriptor == -1) return -1;
    return finish(
        descriptor, connect(descriptor, (struct sockaddr *)&address, sizeof address) == 0);
}

int csystem_client_credentials(int connection, struct csystem_client *client) {
    struct ucred found;
    socklen_t length = sizeof found;
    if (getsockopt(connection, SOL_SOCKET, SO_PEERCRED, &found, &length) == -1) return -1;
    client->process = found.pid;
    client->user = found.uid;
    return 0;
}

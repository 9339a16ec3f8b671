/// Wrappers for the Linux system calls and constants that Swift's Glibc module does not expose.
///
/// Unless its comment says otherwise, a function reports failure as a system call does, by
/// returning −1 and setting `errno`, and leaves it to the caller to retry after `EINTR`.
///
/// This header must not include any Linux header. Otherwise the declarations in that header would
/// belong to this module, and a Swift file that imports only Glibc would not find them.
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/// Creates a nonblocking, close-on-exec pipe, with the reading end at index 0 and the writing end
/// at index 1.
int csystem_pipe(int ends[2]);

/// Calls `ppoll` on an array of `count` values of type `struct pollfd`.
///
/// A negative timeout waits indefinitely.
int csystem_poll(void *descriptors, size_t count, int64_t nanoseconds);

/// Returns the width of the terminal that a descriptor refers to, or 0 if the terminal reports no
/// width.
int csystem_terminal_columns(int descriptor);

/// Returns this process's environment, as a null-terminated array of `NAME=VALUE` strings.
char *const *csystem_environment(void);

/// Returns this process's arguments, as a null-terminated array that begins with the program's
/// name.
///
/// The result is null if the C library does not provide the arguments. This function works even if
/// a library has set an environment variable before `main`, which moves the environment in memory.
char *const *csystem_arguments(void);

/// Makes this process a child subreaper, which adopts its descendants when their own parent dies.
int csystem_adopt_orphans(void);

/// The parent and the state of a process, as read from `/proc`.
struct csystem_process {
    /// The id of the parent process, or 0 if the parent is not visible from here.
    int parent;
    /// The state as `ps` shows it, such as R, S, D (waiting in the kernel), T (stopped) or Z
    /// (exited).
    char state;
};

/// Reads the parent and the state of a process, or returns −1 if there is no such process.
int csystem_process_status(int process, struct csystem_process *found);

/// Creates a nonblocking, close-on-exec timerfd, which becomes readable at its deadline.
///
/// The timer uses `CLOCK_BOOTTIME`, which keeps running while the machine is suspended.
int csystem_timer(void);

/// Sets a timer's deadline to an absolute time on its clock, in nanoseconds.
///
/// A deadline of 0 stops the timer.
int csystem_set_timer(int timer, int64_t nanoseconds);

/// Sets the process name that `ps` and `top` show, which is truncated to 15 bytes.
int csystem_set_name(const char *name);

/// Protects this process's memory from core dumps, and from other processes of the same user.
///
/// Programs that this process starts do not inherit the protection.
int csystem_forbid_dumps(void);

/// Opens a close-on-exec pidfd, which becomes readable when the process has exited.
int csystem_open_process(int process);

/// Enables a socket's error queue, in which the kernel reports refused datagrams and other network
/// errors.
int csystem_queue_errors(int descriptor, bool is_ipv6);

/// An entry in a socket's error queue, which concerns a datagram that was sent earlier.
struct csystem_delivery_failure {
    /// The error as an `errno` value, or 0 if the entry is not an error.
    uint32_t number;
    /// Whether the entry is an error from this host or from the network, as opposed to something
    /// like a timestamp.
    bool is_network_error;
};

/// Removes the oldest entry from a socket's error queue, or fails with `EAGAIN` if the queue is
/// empty.
///
/// `destination` points to a `struct sockaddr_storage`, which receives the address that the
/// datagram was sent to.
int csystem_next_delivery_failure(
    int descriptor, void *destination, struct csystem_delivery_failure *failure);

/// Makes the kernel report the destination address of each received datagram, which
/// ``csystem_receive`` returns.
int csystem_report_destinations(int descriptor, bool is_ipv6);

/// Receives one datagram, and returns its original length even if the buffer was too small.
///
/// `source` and `destination` each point to a `struct sockaddr_storage`. The destination is a local
/// address without a port. It is left unchanged if the kernel does not report it.
int64_t csystem_receive(int descriptor, void *bytes, size_t room, void *source, void *destination);

/// Sends a datagram from a particular local address.
///
/// `source` points to a `struct sockaddr` of the socket's address family.
int64_t csystem_send_from(
    int descriptor, const void *bytes, size_t length, const void *source, const void *destination,
    uint32_t destination_length);

/// Returns whether the kernel can split one message into several datagrams (`UDP_SEGMENT`).
///
/// This function never fails.
bool csystem_has_segments(int descriptor);

/// Sends datagrams that are stored back to back in `bytes`, and returns how many the kernel
/// accepted.
///
/// If `has_segments` is true, consecutive datagrams of equal length pass through the kernel as one
/// message. `destination` points to a `struct sockaddr` of the socket's address family. An error
/// stops the sending, and shows only as a lower count.
size_t csystem_send_many(
    int descriptor, const uint8_t *bytes, const size_t *lengths, size_t count, bool has_segments,
    const void *destination, uint32_t destination_length);

/// Allows the kernel to coalesce received datagrams of equal length (`UDP_GRO`), for use with
/// ``csystem_receive_many``.
int csystem_join_datagrams(int descriptor);

enum { csystem_most_messages = 8, csystem_message_bytes = 1 << 16 };

/// A received datagram, or several datagrams from the same source that the kernel has coalesced.
struct csystem_message {
    size_t length;
    /// The length of each datagram in the message, except that the last one may be shorter.
    size_t segment;
    /// The sender's address, as a `struct sockaddr_in` or a `struct sockaddr_in6`.
    uint32_t source[8];
};

/// Receives up to `csystem_most_messages` messages, and returns how many there were.
///
/// Each message is stored in its own slot of `bytes`, which is `csystem_message_bytes` long.
int csystem_receive_many(int descriptor, uint8_t *bytes, struct csystem_message *messages);

/// The identity and the size of a file.
struct csystem_file {
    uint64_t device, inode, size, links;
};

/// Reads the identity and the size of the file at a path, or of the descriptor's file if the path
/// is null.
///
/// This function avoids asking for the file's timestamps. Once they have been read, Linux gives the
/// next write a fine-grained timestamp, so that write and its flush have to update the inode too.
int csystem_file_status(int descriptor, const char *path, struct csystem_file *found);

enum { csystem_most_inherited = 8 };

/// The description of a program for ``csystem_launch`` to start.
struct csystem_launch {
    /// The program's path, or a name to search for in `PATH`.
    const char *program;
    /// The program's arguments, as a null-terminated array that begins with the program's name.
    char *const *arguments;
    /// The program's environment, as a null-terminated array.
    char *const *environment;
    /// The descriptors that become the program's standard output and standard error.
    ///
    /// With −1, the program shares the corresponding descriptor of this process.
    int standard_output, standard_error;
    /// The descriptors that the program inherits as 3, 4 and so on.
    ///
    /// Their number, `inherited_count`, must not exceed `csystem_most_inherited`.
    const int *inherited;
    int inherited_count;
    /// Whether the program is killed when the thread that started it dies.
    bool dies_with_parent;
    /// Whether the program becomes a child subreaper, which adopts its descendants when their own
    /// parent dies.
    bool adopts_orphans;
    /// Whether the program starts without `CAP_NET_ADMIN` and `CAP_NET_RAW`.
    bool drops_network_rights;
};

/// Starts a program in a new process group, and returns its process id once `exec` has succeeded.
///
/// The program's standard input is `/dev/null`. All of its signals are unblocked and have their
/// default actions. It inherits only the descriptors that `launch` names. This function retries
/// interrupted system calls itself.
int csystem_launch(const struct csystem_launch *launch);

/// The way in which a child process ended.
struct csystem_exit {
    /// Whether a signal killed the process.
    bool by_signal;
    /// The number of the signal that killed the process, or otherwise its exit status.
    int value;
};

/// Finds a child process that has ended, without reaping it.
///
/// The result is the child's process id, or 0 if no child has ended. If there are no children, the
/// function fails with `ECHILD`.
int csystem_ended_child(struct csystem_exit *exit);

/// Reaps a child process and returns 1, or returns 0 if the child is still running.
///
/// If `wait` is true, the function blocks until the child ends.
int csystem_reap(int child, bool wait, struct csystem_exit *exit);

/// Accepts the next connection on a listening socket, as a nonblocking, close-on-exec descriptor.
int csystem_accept(int listener);

/// Creates a nonblocking, close-on-exec Unix socket that listens at a path, which must not exist
/// yet.
///
/// Every user who can reach the path may connect.
int csystem_listen_at(const char *path);

/// Connects a new nonblocking, close-on-exec socket to the Unix socket at a path.
int csystem_connect_at(const char *path);

/// The credentials of a Unix socket's client, as they were when it connected.
struct csystem_client {
    /// The client's process id, or 0 if that process is not visible from here.
    int process;
    /// The client's effective user id.
    unsigned user;
};

/// Reads the credentials of the client at the other end of a Unix socket.
int csystem_client_credentials(int connection, struct csystem_client *client);

/// Creates an epoll set, whose descriptor is readable whenever one of its members is ready.
int csystem_ready_set(void);

/// Adds a descriptor to an epoll set if `is_new` is true, and otherwise changes the events to wait
/// for.
///
/// `number` identifies the descriptor in the results.
int csystem_ready_set_watch(
    int set, int descriptor, uint64_t number, bool is_new, bool reads, bool writes);

/// A member of an epoll set that is ready.
struct csystem_ready {
    /// The number under which the descriptor was added to the set.
    uint64_t number;
    /// Whether a read would not block, because there is data, an end of file or an error.
    bool can_read;
};

/// Fetches the ready members of an epoll set without waiting, and returns how many there are.
///
/// At most `room` members are returned, and never more than 64.
int csystem_ready_set_next(int set, struct csystem_ready *ready, int room);

/// Extends a file to the given size with `fallocate`, and returns whether that succeeded.
///
/// Unlike `posix_fallocate`, this call is never emulated by writing to the file.
bool csystem_reserve(int descriptor, long size);

/// Gives an open file the owner, the permissions and the extended attributes of the file at `path`.
///
/// The attributes include the access control list and the SELinux label. If only the group cannot be
/// kept, the call fails after it has copied the rest.
int csystem_copy_access(const char *path, int descriptor);

/// Reads a file's access control list in the kernel's format, and returns its size in bytes or -1.
long csystem_access_list(const char *path, void *list, long size);

/// Gets a random number from the kernel, and returns whether that succeeded.
///
/// One system call fetches 32 numbers, which are then buffered. A forked child would repeat its
/// parent's numbers, so it must not call this function before `exec`.
bool csystem_random(uint64_t *number);

/// Opens a nonblocking, close-on-exec netlink socket for managing network interfaces and addresses.
///
/// If `hears_changes` is true, the socket receives a message whenever an interface or an address
/// changes.
int csystem_routing_socket(bool hears_changes);

/// Opens a nonblocking, close-on-exec packet socket for Ethernet frames.
///
/// The socket receives the frames of the given protocol on the given interface. If the protocol is
/// 0, the socket can only send.
int csystem_frame_socket(int interface, uint16_t protocol);

/// Sends a frame, which must begin with its Ethernet header, through a network interface.
int csystem_send_frame(int descriptor, int interface, const uint8_t *frame, size_t length);

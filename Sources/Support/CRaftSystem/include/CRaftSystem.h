/// Calls and constants of Linux that the Glibc module of Swift does not reach.
///
/// Each function reports failure as −1 with `errno` set, as the system's own calls do, and leaves
/// interrupted calls to the caller unless its comment says otherwise.
///
/// This header includes no header of the system. Otherwise the system's declarations would belong
/// to this module, and a file that imports only Glibc would not find them.
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/// Makes a pipe whose ends are nonblocking and not inherited by programs: [0] reads, [1] writes.
int csystem_pipe(int ends[2]);

/// Waits on this many `struct pollfd` for this many nanoseconds; a negative time has no limit.
int csystem_poll(void *descriptors, size_t count, int64_t nanoseconds);

/// The columns of the terminal behind a descriptor; 0 if it does not say.
int csystem_terminal_columns(int descriptor);

/// The environment of this process: strings `NAME=VALUE`, closed by a null.
char *const *csystem_environment(void);

/// The arguments of this process, its own name first, closed by a null; null if the C library does
/// not pass them on.
///
/// They are found even if a library has set a variable before `main`, which moves the environment.
char *const *csystem_arguments(void);

/// Makes this process the parent of descendants whose own parent dies.
int csystem_adopt_orphans(void);

/// The parent and the state of a process.
struct csystem_process {
    /// The process that started or adopted it; 0 if it has none here.
    int parent;
    /// The letter of `ps`: R, S, D (waits in the kernel), T (stopped), Z (ended) and others.
    char state;
};

/// Reads the state of a process; −1 if there is none.
int csystem_look_at_process(int process, struct csystem_process *found);

/// Makes a timer whose clock goes on while the machine sleeps: readable at its deadline,
/// nonblocking, not inherited by programs.
int csystem_timer(void);

/// Sets the timer to this many nanoseconds of its clock, above zero; 0 stops it.
int csystem_set_timer(int timer, int64_t nanoseconds);

/// Gives this process the name that `ps` and `top` show, at most 15 bytes of it.
int csystem_set_name(const char *name);

/// Protects the memory of this process from core dumps, and from other processes of its user;
/// programs that it starts are not protected.
int csystem_forbid_dumps(void);

/// A descriptor that becomes readable when the process has ended; not inherited by programs.
int csystem_open_process(int process);

/// Asks the system to queue refusals and other errors of the network on this socket.
int csystem_queue_errors(int descriptor, bool is_ipv6);

/// An entry of the error queue, about a datagram that was sent earlier.
struct csystem_delivery_failure {
    /// The error as a value of `errno`; 0 if the entry has another kind.
    uint32_t number;
    /// Whether this host or the network reported an error: an entry may also be a time stamp, say.
    bool is_network_error;
};

/// Takes the oldest entry from the socket's error queue; fails with `EAGAIN` if there is none.
///
/// The destination is a `struct sockaddr_storage`: the address to which the datagram was sent.
int csystem_next_delivery_failure(
    int descriptor, void *destination, struct csystem_delivery_failure *failure);

/// Asks the system for the destination of each datagram, for ``csystem_receive``.
int csystem_tell_destinations(int descriptor, bool is_ipv6);

/// Takes the oldest datagram, and returns the length that it was sent with.
///
/// Source and destination are each a `struct sockaddr_storage`. The destination is an address of
/// this machine without a port; it stays unchanged if the system does not tell it.
int64_t csystem_receive(int descriptor, void *bytes, size_t room, void *source, void *destination);

/// Sends a datagram from this address of the machine, a `struct sockaddr` of the socket's family.
int64_t csystem_send_from(
    int descriptor, const void *bytes, size_t length, const void *source, const void *destination,
    uint32_t destination_length);

/// Whether the system can cut one message into datagrams (`UDP_SEGMENT`); never fails.
bool csystem_has_segments(int descriptor);

/// Sends datagrams that lie one after the other, and returns how many the system accepted.
///
/// With `has_segments`, those of equal length pass through the system together. The destination is
/// a `struct sockaddr` of the socket's family. A failure only ends the count.
size_t csystem_send_many(
    int descriptor, const uint8_t *bytes, const size_t *lengths, size_t count, bool has_segments,
    const void *destination, uint32_t destination_length);

/// Allows the system to join datagrams of equal length (`UDP_GRO`), for ``csystem_receive_many``.
int csystem_join_datagrams(int descriptor);

enum { csystem_most_messages = 8, csystem_message_bytes = 1 << 16 };

/// One datagram, or several from one source that the system has joined.
struct csystem_message {
    size_t length;
    /// The length of each datagram; the last one may be shorter.
    size_t segment;
    /// A `struct sockaddr_in` or a `struct sockaddr_in6`.
    uint32_t source[8];
};

/// Takes at most `csystem_most_messages`, and returns their number.
///
/// Each message has `csystem_message_bytes` of the bytes to itself.
int csystem_receive_many(int descriptor, uint8_t *bytes, struct csystem_message *messages);

/// The identity and the size of a file.
struct csystem_file {
    uint64_t device, inode, size, links;
};

/// Looks at the file at a path, or at the descriptor's file if the path is null.
///
/// It does not ask for the file's times. After that question, Linux gives the next write an exact
/// time, so that write and its flush have to change the inode too.
int csystem_look_at_file(int descriptor, const char *path, struct csystem_file *found);

enum { csystem_most_inherited = 8 };

/// A program to start.
struct csystem_launch {
    /// A path, or a name to look for in `PATH`.
    const char *program;
    /// The program's arguments, its own name first, closed by a null.
    char *const *arguments;
    /// The program's environment, closed by a null.
    char *const *environment;
    /// Descriptors that become the program's standard output and error; −1 keeps this process's.
    int standard_output, standard_error;
    /// Descriptors that become the program's 3, 4 and so on, and how many there are: at most
    /// `csystem_most_inherited`.
    const int *inherited;
    int inherited_count;
    /// Whether the program is killed when the thread that started it dies.
    bool dies_with_parent;
    /// Whether the program becomes the parent of its descendants whose own parent has ended.
    bool adopts_orphans;
    /// Whether the program starts without `CAP_NET_ADMIN` and `CAP_NET_RAW`.
    bool drops_network_rights;
};

/// Starts a program in a process group of its own, and returns its id once it runs.
///
/// Its standard input is empty. Its signals are all unblocked and have their default actions. It
/// inherits no descriptors except the ones named here. Interrupted calls are repeated inside.
int csystem_launch(const struct csystem_launch *launch);

/// How a child ended.
struct csystem_exit {
    /// Whether a signal ended it.
    bool by_signal;
    /// The signal, or else the exit status.
    int value;
};

/// Finds a child that has ended, without reaping it.
///
/// Returns its ID; 0 if none has ended; −1 with `ECHILD` if there is no child.
int csystem_ended_child(struct csystem_exit *exit);

/// Reaps this child if it has ended: returns 1, or 0 if it runs; with `wait`, blocks until its end.
int csystem_reap(int child, bool wait, struct csystem_exit *exit);

/// Accepts the next connection of a listener: nonblocking, and not inherited by programs.
int csystem_accept(int listener);

/// Listens at this path, which must not exist yet: nonblocking, and not inherited by programs.
///
/// Every user who can reach the path may connect.
int csystem_listen_at(const char *path);

/// Connects to the socket at this path: nonblocking, and not inherited by programs.
int csystem_connect_at(const char *path);

/// The client of a connection, as it was when it connected.
struct csystem_client {
    /// The process; 0 if this process cannot see it.
    int process;
    /// The effective user.
    unsigned user;
};

/// Reads the client of a connection within this machine.
int csystem_look_at_client(int connection, struct csystem_client *client);

/// Makes a set of descriptors, which is itself readable when one of them is ready.
int csystem_ready_set(void);

/// Adds a descriptor to the set under a number, or changes the events to wait for.
int csystem_ready_set_watch(
    int set, int descriptor, uint64_t number, bool is_new, bool reads, bool writes);

/// A ready descriptor of a set.
struct csystem_ready {
    /// The number that the descriptor was given.
    uint64_t number;
    /// Whether a read does not block: there is data, the end, or an error.
    bool can_read;
};

/// Finds the ready descriptors: at most 64, and no more than there is room for.
int csystem_ready_set_next(int set, struct csystem_ready *ready, int room);

/// Extends a file to this size with `fallocate`, which Glibc does not imitate by writing.
bool csystem_reserve(int descriptor, long size);

/// Takes a number from the kernel's generator, with one call for 32 numbers; false if that fails.
///
/// A forked child would repeat its parent's numbers, so it must start a program first.
bool csystem_random(uint64_t *number);

/// Opens a netlink socket for interfaces and addresses: nonblocking, and not inherited by programs.
///
/// With `hears_changes`, it gets a message for each change of an interface or of an address.
int csystem_routing_socket(bool hears_changes);

/// Opens a socket for Ethernet frames: nonblocking, and not inherited by programs.
///
/// It receives the frames of this protocol on this interface; with the protocol 0, it only sends.
int csystem_frame_socket(int interface, uint16_t protocol);

/// Sends a frame, which begins with its Ethernet header, through an interface.
int csystem_send_frame(int descriptor, int interface, const uint8_t *frame, size_t length);

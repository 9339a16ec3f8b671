// This code is written in C because of what may happen between fork and exec. The child of a
// multithreaded process may do only what a signal handler may do. It must not allocate memory or
// take locks, which rules out Swift.
#define _GNU_SOURCE
#include "CRaftSystem.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#ifndef CLOSE_RANGE_CLOEXEC
#define CLOSE_RANGE_CLOEXEC (1U << 2)
#endif

enum { inherited_number = 3, first_free_number = 16, last_number_closed_by_hand = 1023 };

/// Duplicates a descriptor to its final number, or does nothing if the descriptor is −1.
static int place(int copy, int number) { return copy < 0 ? 0 : dup2(copy, number); }

/// Duplicates a descriptor to a number above those that are about to be overwritten.
///
/// A descriptor of −1 is returned unchanged.
static int copy_away(int descriptor) {
    return descriptor < 0 ? -1 : fcntl(descriptor, F_DUPFD_CLOEXEC, first_free_number);
}

/// Gives the inherited descriptors their final numbers, starting at 3.
static int arrange_inherited(const struct csystem_launch *launch) {
    int copies[csystem_most_inherited];
    for (int i = 0; i < launch->inherited_count; i++)
        if ((copies[i] = copy_away(launch->inherited[i])) < 0) return -1;
    for (int i = 0; i < launch->inherited_count; i++)
        if (place(copies[i], inherited_number + i) < 0) return -1;
    return 0;
}

/// Marks all descriptors from `first` upward as close-on-exec, including those that were opened
/// without `O_CLOEXEC`.
static void close_on_exec(unsigned first) {
    if (syscall(SYS_close_range, first, ~0U, CLOSE_RANGE_CLOEXEC) == 0) return;
    // Kernels before 5.11 lack `CLOSE_RANGE_CLOEXEC`, so mark the descriptors one by one.
    for (unsigned number = first; number <= last_number_closed_by_hand; number++)
        fcntl((int)number, F_SETFD, FD_CLOEXEC);
}

static int arrange_descriptors(const struct csystem_launch *launch) {
    int input = copy_away(open("/dev/null", O_RDONLY | O_CLOEXEC));
    int output = copy_away(launch->standard_output);
    int error = copy_away(launch->standard_error);
    if (input < 0 || (output < 0 && launch->standard_output >= 0) ||
        (error < 0 && launch->standard_error >= 0))
        return -1;
    if (arrange_inherited(launch) < 0 || place(input, STDIN_FILENO) < 0 ||
        place(output, STDOUT_FILENO) < 0 || place(error, STDERR_FILENO) < 0)
        return -1;
    close_on_exec((unsigned)(inherited_number + launch->inherited_count));
    return 0;
}

/// Gives every signal its default action, and unblocks it.
///
/// Until `setpgid`, the child also gets the signals for its parent's group, such as the SIGHUP of a
/// terminal that the parent outlives. They are pending now, and ignoring a signal discards it.
static void reset_signals(void) {
    struct sigaction ignore = {.sa_handler = SIG_IGN}, usual = {.sa_handler = SIG_DFL};
    for (int number = 1; number < NSIG; number++) {
        sigaction(number, &ignore, NULL);
        sigaction(number, &usual, NULL);
    }
    sigset_t none;
    sigemptyset(&none);
    pthread_sigmask(SIG_SETMASK, &none, NULL);
}

/// Drops the capabilities `CAP_NET_ADMIN` and `CAP_NET_RAW`.
///
/// The kernel removes them from the ambient set too, because they leave the permitted and
/// inheritable sets.
static int drop_network_rights(void) {
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3];
    if (syscall(SYS_capget, &header, sets) == -1) return -1;
    uint32_t kept = ~(uint32_t)(CAP_TO_MASK(CAP_NET_ADMIN) | CAP_TO_MASK(CAP_NET_RAW));
    sets[0].effective &= kept;
    sets[0].permitted &= kept;
    sets[0].inheritable &= kept;
    return (int)syscall(SYS_capset, &header, sets);
}

/// Returns whether `exec` would give this process all of root's capabilities back anyway.
static bool regains_rights(void) {
    return geteuid() == 0 && prctl(PR_GET_NO_NEW_PRIVS, 0, 0, 0, 0) == 0;
}

static void run(const struct csystem_launch *launch, pid_t parent) {
    if (setpgid(0, 0) == -1) return;
    // Keep the capabilities if `exec` would restore them, because an `exec` that gains capabilities
    // clears the parent-death signal.
    if (launch->drops_network_rights && !regains_rights() && drop_network_rights() == -1) return;
    if (launch->dies_with_parent) {
        if (prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0) == -1) return;
        // If the parent died before the call to `prctl`, the signal will never arrive.
        if (getppid() != parent) _exit(127);
    }
    if (launch->adopts_orphans && prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) == -1) return;
    if (arrange_descriptors(launch) == -1) return;
    reset_signals();
    execvpe(launch->program, launch->arguments, launch->environment);
}

_Noreturn static void become(const struct csystem_launch *launch, pid_t parent, int reports) {
    int report = fcntl(reports, F_DUPFD_CLOEXEC, first_free_number);
    if (report >= 0) {
        run(launch, parent);
        int number = errno;
        while (write(report, &number, sizeof number) == -1 && errno == EINTR) continue;
    }
    _exit(127);
}

/// Waits until the child has called `exec`, which closes the pipe, or has written an error number
/// to the pipe.
static pid_t confirm(pid_t child, int reports) {
    int number = 0;
    ssize_t count;
    while ((count = read(reports, &number, sizeof number)) == -1 && errno == EINTR) continue;
    close(reports);
    if (count != sizeof number) return child;
    while (waitpid(child, NULL, 0) == -1 && errno == EINTR) continue;
    errno = number;
    return -1;
}

int csystem_launch(const struct csystem_launch *launch) {
    int reports[2];
    if (pipe2(reports, O_CLOEXEC) == -1) return -1;
    // Block all signals during the fork. If one of the parent's signal handlers ran in the child,
    // it would write to the parent's pipe.
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    pid_t parent = getpid(), child = fork();
    if (child == 0) become(launch, parent, reports[1]);
    int number = errno;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    close(reports[1]);
    if (child > 0) return confirm(child, reports[0]);
    close(reports[0]);
    errno = number;
    return -1;
}

#define _GNU_SOURCE
#include "CRaftSystem.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

int csystem_file_status(int descriptor, const char *path, struct csystem_file *found) {
    int base = path ? AT_FDCWD : descriptor, flags = path ? 0 : AT_EMPTY_PATH;
    struct statx part;
    if (statx(base, path ? path : "", flags, STATX_INO | STATX_SIZE | STATX_NLINK, &part) == 0) {
        *found = (struct csystem_file){
            makedev(part.stx_dev_major, part.stx_dev_minor), part.stx_ino, part.stx_size,
            part.stx_nlink};
        return 0;
    }
    // Fall back to `fstatat`, because the seccomp filter of an old container may not allow `statx`.
    if (errno != EPERM && errno != ENOSYS) return -1;
    struct stat whole;
    if (fstatat(base, path ? path : "", &whole, flags) == -1) return -1;
    *found = (struct csystem_file){whole.st_dev, whole.st_ino, whole.st_size, whole.st_nlink};
    return 0;
}

bool csystem_reserve(int descriptor, long size) {
    const off_t end = lseek(descriptor, 0, SEEK_END);
    return end >= 0 && (end >= size || fallocate(descriptor, 0, end, size - end) == 0);
}

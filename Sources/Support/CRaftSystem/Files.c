#define _GNU_SOURCE
#include "CRaftSystem.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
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

int csystem_copy_access(const char *path, int descriptor) {
    struct stat old;
    if (stat(path, &old) == -1 || fchown(descriptor, (uid_t)-1, old.st_gid) == -1) return -1;
    // Only root may give a file away. Any other user keeps it, and knows its content anyway.
    if (fchown(descriptor, old.st_uid, (gid_t)-1) == -1 && geteuid() == 0) return -1;
    // The new file may have inherited an access control list that the old one does not have.
    (void)fremovexattr(descriptor, "system.posix_acl_access");
    char names[XATTR_LIST_MAX], value[XATTR_SIZE_MAX];
    const ssize_t length = listxattr(path, names, sizeof names);
    if (length == -1 && errno != ENOTSUP) return -1;
    for (ssize_t offset = 0; offset < length; offset += strlen(names + offset) + 1) {
        const char *name = names + offset;
        // These are checksums of the old content.
        if (strcmp(name, "security.ima") == 0 || strcmp(name, "security.evm") == 0) continue;
        const ssize_t size = getxattr(path, name, value, sizeof value);
        if (size == -1) return -1;
        if (fsetxattr(descriptor, name, value, size, 0) == -1 && errno != ENOTSUP) return -1;
    }
    return fchmod(descriptor, old.st_mode & 07777);
}

long csystem_access_list(const char *path, void *list, long size) {
    return getxattr(path, "system.posix_acl_access", list, size);
}

#define _GNU_SOURCE
#include "CRaftSystem.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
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

// Takes from the owning group of an access control list whatever other users may not do.
static void limit_owning_group(char *list, size_t size, mode_t mode) {
    struct posix_acl_xattr_entry entry;
    size_t offset = sizeof(struct posix_acl_xattr_header);
    for (; offset + sizeof entry <= size; offset += sizeof entry) {
        memcpy(&entry, list + offset, sizeof entry);
        if (le16toh(entry.e_tag) == ACL_GROUP_OBJ) entry.e_perm &= htole16(mode & S_IRWXO);
        memcpy(list + offset, &entry, sizeof entry);
    }
}

int csystem_copy_access(const char *path, int descriptor) {
    struct stat old;
    if (stat(path, &old) == -1) return -1;
    // Only a member may give a file to a group. The file then keeps the user's own group, which
    // must not gain the rights of the old one.
    const int group_error = fchown(descriptor, (uid_t)-1, old.st_gid) == -1 ? errno : 0;
    mode_t mode = old.st_mode & 07777;
    if (group_error) mode &= ~(S_ISGID | S_IRWXG) | (mode & S_IRWXO) << 3;
    // Only root may give a file away. Any other user keeps it, and knows its content anyway.
    if (fchown(descriptor, old.st_uid, (gid_t)-1) == -1 && geteuid() == 0) return -1;
    // The new file may have inherited an access control list that the old one does not have.
    const char *const list_name = "system.posix_acl_access";
    (void)fremovexattr(descriptor, list_name);
    char names[XATTR_LIST_MAX], value[XATTR_SIZE_MAX];
    const ssize_t length = listxattr(path, names, sizeof names);
    if (length == -1 && errno != ENOTSUP) return -1;
    for (ssize_t offset = 0; offset < length; offset += strlen(names + offset) + 1) {
        const char *name = names + offset;
        // These are checksums of the old content.
        if (strcmp(name, "security.ima") == 0 || strcmp(name, "security.evm") == 0) continue;
        const ssize_t size = getxattr(path, name, value, sizeof value);
        if (size == -1) return -1;
        if (group_error && strcmp(name, list_name) == 0) {
            limit_owning_group(value, size, mode);
            // With a list, the group's bits limit the users and groups that the list names.
            mode |= old.st_mode & S_IRWXG;
        }
        if (fsetxattr(descriptor, name, value, size, 0) == -1 && errno != ENOTSUP) return -1;
    }
    if (fchmod(descriptor, mode) == -1) return -1;
    errno = group_error;
    return group_error ? -1 : 0;
}

long csystem_access_list(const char *path, void *list, long size) {
    return getxattr(path, "system.posix_acl_access", list, size);
}

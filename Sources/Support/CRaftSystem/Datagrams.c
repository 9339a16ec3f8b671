#define _GNU_SOURCE
#include "CRaftSystem.h"

#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

int csystem_report_destinations(int descriptor, bool is_ipv6) {
    int on = 1;
    return is_ipv6 ? setsockopt(descriptor, IPPROTO_IPV6, IPV6_RECVPKTINFO, &on, sizeof on)
                   : setsockopt(descriptor, IPPROTO_IP, IP_PKTINFO, &on, sizeof on);
}

/// Extracts the local address that a datagram was sent to, if the kernel has reported it.
static void read_destination(struct msghdr *message, struct sockaddr_storage *destination) {
    for (struct cmsghdr *part = CMSG_FIRSTHDR(message); part; part = CMSG_NXTHDR(message, part)) {
        if (part->cmsg_level == IPPROTO_IP && part->cmsg_type == IP_PKTINFO) {
            struct in_pktinfo information;
            memcpy(&information, CMSG_DATA(part), sizeof information);
            struct sockaddr_in address = {
                .sin_family = AF_INET, .sin_addr = information.ipi_spec_dst};
            memcpy(destination, &address, sizeof address);
        } else if (part->cmsg_level == IPPROTO_IPV6 && part->cmsg_type == IPV6_PKTINFO) {
            struct in6_pktinfo information;
            memcpy(&information, CMSG_DATA(part), sizeof information);
            bool is_local = IN6_IS_ADDR_LINKLOCAL(&information.ipi6_addr);
            struct sockaddr_in6 address = {
                .sin6_family = AF_INET6,
                .sin6_addr = information.ipi6_addr,
                .sin6_scope_id = is_local ? information.ipi6_ifindex : 0,
            };
            memcpy(destination, &address, sizeof address);
        }
    }
}

int64_t csystem_receive(
    int descriptor, void *bytes, size_t room, void *source, void *destination) {
    _Alignas(struct cmsghdr) char control[128];
    struct iovec part = {.iov_base = bytes, .iov_len = room};
    struct msghdr message = {
        .msg_name = source,
        .msg_namelen = sizeof(struct sockaddr_storage),
        .msg_iov = &part,
        .msg_iovlen = 1,
        .msg_control = control,
        .msg_controllen = sizeof control,
    };
    ssize_t length = recvmsg(descriptor, &message, MSG_TRUNC);
    if (length >= 0) read_destination(&message, destination);
    return length;
}

/// Adds a control message to a message whose control buffer is large enough.
static void attach(struct msghdr *message, int level, int type, const void *data, size_t length) {
    struct cmsghdr *part = CMSG_FIRSTHDR(message);
    part->cmsg_level = level;
    part->cmsg_type = type;
    part->cmsg_len = CMSG_LEN(length);
    memcpy(CMSG_DATA(part), data, length);
    message->msg_controllen = CMSG_SPACE(length);
}

int64_t csystem_send_from(
    int descriptor, const void *bytes, size_t length, const void *source, const void *destination,
    uint32_t destination_length) {
    _Alignas(struct cmsghdr) char control[128] = {0};
    struct iovec part = {.iov_base = (void *)bytes, .iov_len = length};
    struct msghdr message = {
        .msg_name = (void *)destination,
        .msg_namelen = destination_length,
        .msg_iov = &part,
        .msg_iovlen = 1,
        .msg_control = control,
        .msg_controllen = sizeof control,
    };
    if (((const struct sockaddr *)source)->sa_family == AF_INET) {
        struct in_pktinfo information = {
            .ipi_spec_dst = ((const struct sockaddr_in *)source)->sin_addr};
        attach(&message, IPPROTO_IP, IP_PKTINFO, &information, sizeof information);
    } else {
        const struct sockaddr_in6 *address = source;
        struct in6_pktinfo information = {
            .ipi6_addr = address->sin6_addr, .ipi6_ifindex = address->sin6_scope_id};
        attach(&message, IPPROTO_IPV6, IPV6_PKTINFO, &information, sizeof information);
    }
    return sendmsg(descriptor, &message, 0);
}

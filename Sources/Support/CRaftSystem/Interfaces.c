#define _GNU_SOURCE
#include "CRaftSystem.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_packet.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/// Binds a socket and returns it, or closes the socket and returns −1 if binding fails.
static int bound(int descriptor, const void *address, socklen_t length) {
    if (descriptor == -1 || bind(descriptor, address, length) == 0) return descriptor;
    int reason = errno;
    close(descriptor);
    errno = reason;
    return -1;
}

int csystem_routing_socket(bool hears_changes) {
    struct sockaddr_nl address = {
        .nl_family = AF_NETLINK,
        .nl_groups = hears_changes ? RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR : 0,
    };
    int descriptor = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);
    return bound(descriptor, &address, sizeof address);
}

int csystem_frame_socket(int interface, uint16_t protocol) {
    struct sockaddr_ll address = {
        .sll_family = AF_PACKET, .sll_protocol = htons(protocol), .sll_ifindex = interface};
    int descriptor = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    return protocol == 0 ? descriptor : bound(descriptor, &address, sizeof address);
}

int csystem_send_frame(int descriptor, int interface, const uint8_t *frame, size_t length) {
    struct sockaddr_ll address = {.sll_family = AF_PACKET, .sll_ifindex = interface};
    // In an Ethernet header, the protocol comes after the two 6-byte MAC addresses.
    memcpy(&address.sll_protocol, frame + 12, sizeof address.sll_protocol);
    return (int)sendto(descriptor, frame, length, 0, (struct sockaddr *)&address, sizeof address);
}

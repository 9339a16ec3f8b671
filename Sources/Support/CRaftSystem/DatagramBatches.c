#define _GNU_SOURCE
#include "CRaftSystem.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/udp.h>
#include <string.h>
#include <sys/socket.h>

/// The maximum number of segments and of bytes in one message, and the maximum number of messages
/// in one `sendmmsg` call.
enum { most_segments = 64, most_bytes = 65000, most_sent = 64 };

/// A buffer for a control message that holds one integer.
struct control {
    _Alignas(struct cmsghdr) char bytes[CMSG_SPACE(sizeof(int))];
};

bool csystem_has_segments(int descriptor) {
    int size;
    socklen_t length = sizeof size;
    return getsockopt(descriptor, IPPROTO_UDP, UDP_SEGMENT, &size, &length) == 0;
}

/// Returns how many of the next datagrams can be sent as segments of one message.
///
/// All segments except the last must have the same length.
static size_t count_segments(const size_t *lengths, size_t count) {
    size_t taken = 1;
    while (taken < count && taken < most_segments && (taken + 1) * lengths[0] <= most_bytes &&
           lengths[taken - 1] == lengths[0] && lengths[taken] <= lengths[0] && lengths[taken] > 0) {
        taken++;
    }
    return taken;
}

static void ask_for_segments(struct msghdr *message, struct control *control, uint16_t length) {
    memset(control, 0, sizeof *control);
    message->msg_control = control;
    message->msg_controllen = CMSG_SPACE(sizeof length);
    struct cmsghdr *part = CMSG_FIRSTHDR(message);
    part->cmsg_level = IPPROTO_UDP;
    part->cmsg_type = UDP_SEGMENT;
    part->cmsg_len = CMSG_LEN(sizeof length);
    memcpy(CMSG_DATA(part), &length, sizeof length);
}

size_t csystem_send_many(
    int descriptor, const uint8_t *bytes, const size_t *lengths, size_t count, bool has_segments,
    const void *destination, uint32_t destination_length) {
    size_t sent = 0;
    while (sent < count) {
        struct mmsghdr messages[most_sent];
        struct iovec parts[most_sent];
        struct control controls[most_sent];
        size_t segments[most_sent], next = sent;
        const uint8_t *start = bytes;
        int filled = 0;
        for (; filled < most_sent && next < count; filled++) {
            size_t taken = has_segments ? count_segments(lengths + next, count - next) : 1;
            size_t length = (taken - 1) * lengths[next] + lengths[next + taken - 1];
            parts[filled] = (struct iovec){.iov_base = (void *)start, .iov_len = length};
            struct msghdr *message = &messages[filled].msg_hdr;
            *message = (struct msghdr){
                .msg_name = (void *)destination,
                .msg_namelen = destination_length,
                .msg_iov = &parts[filled],
                .msg_iovlen = 1,
            };
            if (taken > 1) ask_for_segments(message, &controls[filled], lengths[next]);
            segments[filled] = taken;
            start += length;
            next += taken;
        }
        int accepted = sendmmsg(descriptor, messages, filled, 0);
        if (accepted <= 0) {
            // A route rejects segmented messages if its MTU is too small or if it has no checksum
            // support. In that case, try again with plain datagrams.
            if (segments[0] == 1 || (errno != EIO && errno != EINVAL && errno != EMSGSIZE)) break;
            has_segments = false;
        }
        for (int index = 0; index < accepted; index++) {
            sent += segments[index];
            bytes += parts[index].iov_len;
        }
    }
    return sent;
}

int csystem_join_datagrams(int descriptor) {
    int on = 1;
    return setsockopt(descriptor, IPPROTO_UDP, UDP_GRO, &on, sizeof on);
}

int csystem_receive_many(int descriptor, uint8_t *bytes, struct csystem_message *messages) {
    struct mmsghdr headers[csystem_most_messages];
    struct iovec parts[csystem_most_messages];
    struct control controls[csystem_most_messages];
    for (int index = 0; index < csystem_most_messages; index++) {
        parts[index] = (struct iovec){
            .iov_base = bytes + index * csystem_message_bytes, .iov_len = csystem_message_bytes};
        headers[index].msg_hdr = (struct msghdr){
            .msg_name = messages[index].source,
            .msg_namelen = sizeof messages[index].source,
            .msg_iov = &parts[index],
            .msg_iovlen = 1,
            .msg_control = &controls[index],
            .msg_controllen = sizeof controls[index],
        };
    }
    int count = recvmmsg(descriptor, headers, csystem_most_messages, 0, NULL);
    for (int index = 0; index < count; index++) {
        int segment = 0;
        struct cmsghdr *part = CMSG_FIRSTHDR(&headers[index].msg_hdr);
        if (part && part->cmsg_level == IPPROTO_UDP && part->cmsg_type == UDP_GRO) {
            memcpy(&segment, CMSG_DATA(part), sizeof segment);
        }
        messages[index].length = headers[index].msg_len;
        messages[index].segment = segment > 0 ? (size_t)segment : headers[index].msg_len;
    }
    return count;
}

// Socket calls of the proxy that need _GNU_SOURCE or macros. Descriptors are made with close-on-exec.
#pragma once
#include <stddef.h>
#include <sys/socket.h>
#include <sys/types.h>

#define PGB_MAX_DESCRIPTORS 64

// A non-blocking descriptor and the peer's address.
int pgb_accept_from(int listener, struct sockaddr_storage *peer);
// Sends one packet with copies of at most PGB_MAX_DESCRIPTORS descriptors. Does not raise SIGPIPE.
ssize_t pgb_send_with_descriptors(int fd, const void *bytes, size_t count, const int *descriptors, int descriptor_count);
// Receives one packet; `descriptors` has room for PGB_MAX_DESCRIPTORS. Returns 0 at the end.
ssize_t pgb_receive_with_descriptors(int fd, void *bytes, size_t capacity, int *descriptors, int *descriptor_count);

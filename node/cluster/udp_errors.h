// SPDX-License-Identifier: Apache-2.0
/* udp_errors.h - reads the ICMP errors that hosts return when no process is listening at a
 * datagram's destination
 *
 * The system queues these errors per socket. It also makes the next call on the socket fail with
 * such an error, even if that call concerns a different destination. The failed call has sent or
 * received nothing, so it must be repeated. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct udp_packet;

/* Enables the error queue for a new socket. */
void udp_errors_want(int fd, uint8_t family);
/* Returns true if the error belongs to an earlier datagram, so that the failed call must be
 * repeated. */
bool udp_errors_is_earlier(int error);
/* Empties the error queue, because the socket counts as readable until then. Remembers the
 * addresses where no process is listening (node/system/closed_port.h). Stores the first `capacity`
 * rejected datagrams and returns their number: `addr` is the destination, and the bytes are those
 * quoted in the ICMP error. */
size_t udp_errors_read(int fd, struct udp_packet *refused, size_t capacity);

// SPDX-License-Identifier: Apache-2.0
/* limits.h - the STUN server's limits, and the reasons for them */
#pragma once

/* The largest payload that any IPv4 path can carry: 576 bytes minus the headers. Clients that do
 * not know the path MTU must not send more (RFC 8489, section 6.1). Browsers send only 20 or 28
 * bytes. */
#define STUN_REQUEST_MAX_BYTES 548

/* Answers must be small, so that the server is useless for amplification attacks with spoofed
 * source addresses. The largest answer is an error that lists this many unknown attributes, plus a
 * fingerprint. */
#define STUN_UNKNOWN_MAX      8
#define STUN_ANSWER_MAX_BYTES 76

/* Rate limit: answers per second to one address. A whole office may share an address, and each
 * browser sends one or two requests per connection. docs/develop/webrtc.md documents this limit. */
#define STUN_ANSWERS_PER_S 100

/* How many datagrams to read from one socket before serving the others. */
#define STUN_BATCH 64

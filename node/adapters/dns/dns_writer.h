// SPDX-License-Identifier: Apache-2.0
/* dns_writer.h - writes DNS answers
 *
 * An answer never exceeds the length that the client accepts; records that do not fit are left out.
 * Names and addresses are passed in wire format. The sections must be written in order. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "gossip/base/addr.h"
#include "node/adapters/dns/dns_codes.h"
#include "node/adapters/dns/dns_reader.h"
#include "node/adapters/dns/limits.h"

struct dns_writer {
    struct dns_question question; /* its name is stored in `bytes` */
    bool has_question;            /* false if the question could not be parsed */
    bool is_cut;                  /* some records did not fit, so the client should use TCP */
    bool is_partial;              /* some records were left out, even if TCP would not help */
    enum dns_result result;
    unsigned counts[DNS_SECTIONS]; /* number of records in each section */
    size_t len, most;              /* current and maximum length of the answer */
    uint8_t bytes[DNS_MAX_BYTES];
};

/* Starts the answer to a message. Limits its length to `most`, and over UDP also to what the client
 * accepts. Returns false if the message is not a question, and must not be answered. */
bool dns_writer_begin(struct dns_writer *, struct span message, bool is_udp, size_t most);
/* Completes the answer and returns it. It is valid until the next dns_writer_begin. */
struct span dns_writer_end(struct dns_writer *);

void dns_writer_set_result(struct dns_writer *, enum dns_result);

/* The next functions each add a record, and return false if there is no room for it. An empty
 * `owner` stands for the name in the question. */
bool dns_writer_add_address(struct dns_writer *, enum dns_section, struct span owner,
                            const struct addr *, uint32_t ttl_s);
/* Adds a CNAME or NS record. */
bool dns_writer_add_name(struct dns_writer *, enum dns_type, struct span target, uint32_t ttl_s);
bool dns_writer_add_service(struct dns_writer *, unsigned priority, uint16_t weight, uint16_t port,
                            struct span target, uint32_t ttl_s);
/* Adds a TXT record, or a HINFO record with two strings. Strings may be up to 255 bytes long. */
bool dns_writer_add_texts(struct dns_writer *, enum dns_type, const struct span *texts,
                          size_t count, uint32_t ttl_s);
/* Adds the zone's SOA record, which answers questions for SOA and accompanies negative answers. */
bool dns_writer_add_zone(struct dns_writer *, enum dns_section, struct span zone,
                         struct span server, uint32_t serial, uint32_t ttl_s);
/* Reports that the records lack something. Call this after the last one. */
void dns_writer_mark_partial(struct dns_writer *);

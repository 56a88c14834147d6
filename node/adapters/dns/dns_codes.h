// SPDX-License-Identifier: Apache-2.0
/* dns_codes.h - constants of the DNS protocol (RFC 1035, section 4, and the IANA registry) */
#pragma once

#define DNS_HEADER_BYTES   12
#define DNS_QUESTION_BYTES 4  /* type and class, which follow the name */
#define DNS_RECORD_BYTES   10 /* type, class, TTL and data length, which follow the name */

/* Flags in the third byte of the header. */
#define DNS_IS_ANSWER        0x80
#define DNS_OPCODE           0x78
#define DNS_IS_AUTHORITATIVE 0x04
#define DNS_IS_CUT           0x02
#define DNS_WANTS_RECURSION  0x01
/* The CD flag in the fourth byte of the header, and the DO flag in the first byte of EDNS flags. */
#define DNS_CHECKING_DISABLED 0x10
#define DNS_WANTS_DNSSEC      0x80

/* If both of these bits are set in a label's length, it is not a length but a pointer to an earlier
 * name. */
#define DNS_POINTER 0xc0

enum dns_section { DNS_QUESTIONS, DNS_ANSWERS, DNS_AUTHORITY, DNS_ADDITIONAL, DNS_SECTIONS };

enum dns_record_class { DNS_CLASS_IN = 1, DNS_CLASS_ANY = 255 };

enum dns_type {
    DNS_TYPE_A = 1,
    DNS_TYPE_NS = 2,
    DNS_TYPE_CNAME = 5,
    DNS_TYPE_SOA = 6,
    DNS_TYPE_HINFO = 13,
    DNS_TYPE_TXT = 16,
    DNS_TYPE_AAAA = 28,
    DNS_TYPE_SRV = 33,
    DNS_TYPE_OPT = 41,
    DNS_TYPE_IXFR = 251,
    DNS_TYPE_AXFR = 252,
    DNS_TYPE_ANY = 255,
};

enum dns_result {
    DNS_NOERROR = 0,
    DNS_FORMERR = 1,
    DNS_SERVFAIL = 2,
    DNS_NXDOMAIN = 3,
    DNS_NOTIMP = 4,
    DNS_REFUSED = 5,
    DNS_BADVERS = 16, /* too large for the field in the header; EDNS carries the upper bits */
};

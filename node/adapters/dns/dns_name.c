// SPDX-License-Identifier: Apache-2.0
/* dns_name.c - parses names in the server's domain */
#include "node/adapters/dns/dns_name.h"

#include <assert.h>
#include <idn2.h>
#include <string.h>

#include "base/ascii.h"
#include "base/base32.h"
#include "base/digits.h"
#include "gossip/base/limits.h"

/* Marks a name whose first labels are a peer id in base32, as in "meqge.id.peer.aurora.". */
#define ENCODED_LABEL "id"
#define NEAREST_LABEL "nearest"

static bool label_is(struct span label, const char *word)
{
    return ascii_equal_nocase(label, span_of_text(word));
}

/* --- Labels --- */

/* Splits a name into its labels, without the empty one at the end. Returns false if the name is
 * malformed. */
static bool labels_of(struct span wire, struct span *labels, size_t *count)
{
    size_t at = 0;

    *count = 0;
    while (at < wire.len && wire.data[at] != 0) {
        size_t len = wire.data[at];

        if (len > DNS_LABEL_MAX_BYTES || len >= wire.len - at || *count == DNS_LABELS_MAX)
            return false;
        labels[(*count)++] = span_of(wire.data + at + 1, len);
        at += 1 + len;
    }
    return at + 1 == wire.len;
}

static void room_add(struct dns_name *name, const void *data, size_t len)
{
    assert(len <= sizeof name->room - name->room_len);
    memcpy(name->room + name->room_len, data, len);
    name->room_len += len;
}

/* Decodes an internationalised label, which browsers send as "xn--...". Returns false if it is
 * invalid; the caller then uses it as it is. */
static bool room_add_international(struct dns_name *name, struct span label)
{
    char text[DNS_LABEL_MAX_BYTES + 1], *decoded = NULL;

    if (label.len < 4 || !label_is(span_of(label.data, 4), "xn--") ||
        memchr(label.data, '\0', label.len) != NULL)
        return false;
    for (size_t i = 0; i < label.len; i++)
        text[i] = (char)ascii_lower(label.data[i]);
    text[label.len] = '\0';
    if (idn2_to_unicode_8z8z(text, &decoded, 0) != IDN2_OK)
        return false;
    size_t len = strlen(decoded);
    /* always true: a character takes at least one byte in the label, and at most four when
     * decoded */
    bool has_room = len <= 4 * label.len;
    if (has_room)
        room_add(name, decoded, len);
    idn2_free(decoded);
    return has_room;
}

static struct span labels_join(struct dns_name *name, const struct span *labels, size_t count)
{
    size_t begin = name->room_len;

    for (size_t i = 0; i < count; i++) {
        if (i > 0)
            room_add(name, ".", 1);
        if (!room_add_international(name, labels[i]))
            room_add(name, labels[i].data, labels[i].len);
    }
    return span_of(name->room + begin, name->room_len - begin);
}

/* --- Kinds of names --- */

/* Returns true for a service name such as "_printer._tcp" (RFC 2782). */
static bool is_service(const struct span *labels, size_t count)
{
    return count >= 2 && labels[0].len > 1 && labels[0].data[0] == '_' &&
           (label_is(labels[1], "_tcp") || label_is(labels[1], "_udp"));
}

static enum dns_kind read_archetype(struct dns_name *name, const struct span *labels, size_t count)
{
    struct span service = span_of(labels[0].data + 1, labels[0].len - 1);

    if (count == 1 && (label_is(labels[0], "_tcp") || label_is(labels[0], "_udp")))
        return DNS_BRANCH;
    if (is_service(labels, count))
        name->text = count == 2 ? labels_join(name, &service, 1) : span_of(NULL, 0);
    else
        name->text = labels_join(name, labels, count);
    return name->text.len > 0 ? DNS_ARCHETYPE : DNS_NOTHING;
}

/* Splits the labels into archetype and zone. After a service name such as "_printer._tcp", all
 * remaining labels are the zone, which may then contain dots. Otherwise the zone is the last label,
 * and the archetype is everything before it. */
static enum dns_kind read_zone(struct dns_name *name, const struct span *labels, size_t count)
{
    size_t own = is_service(labels, count) ? 2 : count > 0 ? count - 1 : 0;

    if (count == 0)
        return DNS_BRANCH;
    if (own == count)
        return DNS_NOTHING;
    name->zone = labels_join(name, labels + own, count - own);
    return own == 0 ? DNS_ZONE : read_archetype(name, labels, own);
}

/* Decodes a peer id in base32. This encoding turns any peer id into a valid host name. */
static bool read_encoded(struct dns_name *name, const struct span *labels, size_t count)
{
    char text[DNS_NAME_MAX_BYTES];
    size_t text_len = 0, len;

    for (size_t i = 0; i < count; i++) {
        memcpy(text + text_len, labels[i].data, labels[i].len);
        text_len += labels[i].len;
    }
    if (!base32_decode(text, text_len, name->room, &len))
        return false;
    name->text = span_of(name->room, len);
    return len > 0;
}

static enum dns_kind read_peer(struct dns_name *name, const struct span *labels, size_t count)
{
    if (count == 0)
        return DNS_BRANCH;
    name->is_encoded = label_is(labels[count - 1], ENCODED_LABEL);
    if (!name->is_encoded || !read_encoded(name, labels, count - 1))
        name->text = labels_join(name, labels, count);
    return DNS_PEER;
}

/* Reads the minimum reputation from a name such as "printer.80.reputation". Returns false if the
 * name does not end like this, as for the archetype "reputation" itself. */
static bool read_min_score(struct dns_name *name, const struct span *labels, size_t count)
{
    uint64_t score;

    if (count < 3 || !label_is(labels[count - 1], "reputation") ||
        !digits_read(labels[count - 2], 100, &score))
        return false;
    name->min_score = (unsigned)score;
    return true;
}

static enum dns_kind read_labels(struct dns_name *name, const struct span *labels, size_t count)
{
    if (count == 0)
        return DNS_APEX;
    if (read_min_score(name, labels, count))
        count -= 2;
    struct span last = labels[count - 1];
    if (label_is(last, "peer"))
        return read_peer(name, labels, count - 1);
    if (label_is(last, "zone"))
        return read_zone(name, labels, count - 1);
    name->is_nearest = count == 3 && is_service(labels, count) && label_is(last, NEAREST_LABEL);
    if (name->is_nearest)
        return read_archetype(name, labels, 2);
    if (!label_is(last, "node"))
        return read_archetype(name, labels, count);
    name->text = labels_join(name, labels, count - 1);
    return count == 1 ? DNS_BRANCH : DNS_NODE;
}

void dns_name_read(struct dns_name *name, struct span asked, const struct dns_domain *domain)
{
    struct span labels[DNS_LABELS_MAX], own[DNS_LABELS_MAX];
    size_t count, own_count;

    name->kind = DNS_OUTSIDE;
    name->text = name->zone = span_of(NULL, 0);
    name->room_len = name->min_score = 0;
    name->is_encoded = name->is_nearest = false;
    if (asked.len > DNS_NAME_MAX_BYTES || !labels_of(asked, labels, &count) ||
        !labels_of(span_of(domain->wire, domain->len), own, &own_count) || count < own_count)
        return;
    count -= own_count;
    for (size_t i = 0; i < own_count; i++)
        if (!ascii_equal_nocase(labels[count + i], own[i]))
            return;
    name->kind = read_labels(name, labels, count);
}

void dns_name_map(struct dns_name *name)
{
    uint8_t(*room)[CANONICAL_NAME_MAX_BYTES] = name->canonical_room;

    name->canonical = span_of(room[0], canonical_name(name->text, room[0]));
    name->canonical_zone = span_of(room[1], canonical_name(name->zone, room[1]));
    name->second = span_of("", 0);
}

bool dns_name_take_nearest(struct dns_name *name)
{
    size_t len = name->text.len, suffix_len = strlen("." NEAREST_LABEL);

    if (name->kind != DNS_ARCHETYPE || name->zone.len > 0 || name->is_nearest ||
        len <= suffix_len ||
        !label_is(span_of(name->text.data + len - suffix_len, suffix_len), "." NEAREST_LABEL))
        return false;
    name->text.len -= suffix_len;
    name->is_nearest = true;
    dns_name_map(name);
    return true;
}

bool dns_name_take_second(struct dns_name *name, struct span whole, size_t *at)
{
    const uint8_t *begin = whole.data, *end = begin + whole.len;
    const uint8_t *dot = memchr(begin + *at, '.', whole.len - *at);

    if (name->kind != DNS_ARCHETYPE || dot == NULL || dot == begin || dot + 1 == end)
        return false;
    *at = (size_t)(dot + 1 - begin);
    struct span first = span_of(begin, (size_t)(dot - begin));
    struct span rest = span_of(dot + 1, (size_t)(end - dot - 1));
    bool is_srv = first.len > 1 && rest.len > 1 && first.data[0] == '_' && rest.data[0] == '_';
    name->canonical = is_srv ? span_of(first.data + 1, first.len - 1) : rest;
    name->second = is_srv ? span_of(rest.data + 1, rest.len - 1) : first;
    return true;
}

/* --- Writing names --- */

/* Returns true if this label may be part of a host name. Also allows "_", as most programs do. */
static bool is_host_label(const uint8_t *text, size_t len)
{
    if (len == 0 || len > DNS_LABEL_MAX_BYTES || text[0] == '-' || text[len - 1] == '-')
        return false;
    for (size_t i = 0; i < len; i++) {
        uint8_t byte = ascii_lower(text[i]);

        if ((byte < 'a' || byte > 'z') && (byte < '0' || byte > '9') && byte != '-' && byte != '_')
            return false;
    }
    return true;
}

/* Converts a host name to a sequence of labels, each after its length, without the empty one at the
 * end. Returns false if the host name is invalid or too long. */
static bool host_write(struct span host, uint8_t *out, size_t room, size_t *len)
{
    size_t begin = 0;

    if (host.len + 1 > room)
        return false;
    for (size_t at = 0; at <= host.len; at++) {
        if (at < host.len && host.data[at] != '.')
            continue;
        if (!is_host_label(host.data + begin, at - begin))
            return false;
        out[begin] = (uint8_t)(at - begin);
        memcpy(out + begin + 1, host.data + begin, at - begin);
        begin = at + 1;
    }
    *len = begin;
    return true;
}

static struct span without_last_dot(struct span host)
{
    bool has_dot = host.len > 1 && host.data[host.len - 1] == '.';

    return span_of(host.data, host.len - has_dot);
}

bool dns_name_of_host(struct span host, uint8_t out[DNS_NAME_MAX_BYTES], size_t *len)
{
    if (!host_write(without_last_dot(host), out, DNS_NAME_MAX_BYTES - 1, len))
        return false;
    out[(*len)++] = 0;
    return true;
}

bool dns_domain_read(const char *text, struct dns_domain *domain)
{
    struct span host = without_last_dot(span_of_text(text));

    if (!host_write(host, domain->wire, sizeof domain->wire - 1, &domain->len))
        return false;
    domain->wire[domain->len++] = 0;
    return true;
}

static void finish(const char *branch, const struct dns_domain *domain, uint8_t *out, size_t *len)
{
    size_t branch_len = strlen(branch);

    memcpy(out + *len, branch, branch_len);
    memcpy(out + *len + branch_len, domain->wire, domain->len);
    *len += branch_len + domain->len;
}

#define NODE_BRANCH    "\4node"
#define PEER_BRANCH    "\4peer"
#define ENCODED_BRANCH "\2" ENCODED_LABEL PEER_BRANCH

/* Ensure that even the longest peer id fits into a name, with its base32 digits and the length of
 * each label. */
static_assert(BASE32_LENGTH(PEER_ID_MAX_BYTES) + 4 + sizeof ENCODED_BRANCH - 1 +
                      DNS_DOMAIN_MAX_BYTES + 2 <=
                  DNS_NAME_MAX_BYTES,
              "room for any id");

void dns_name_of_encoded(struct span peer_id, const struct dns_domain *domain,
                         uint8_t out[DNS_NAME_MAX_BYTES], size_t *len)
{
    char digits[BASE32_LENGTH(PEER_ID_MAX_BYTES)];
    size_t left = BASE32_LENGTH(peer_id.len), part;

    assert(peer_id.len <= PEER_ID_MAX_BYTES);
    base32_encode(peer_id.data, peer_id.len, digits);
    *len = 0;
    for (const char *at = digits; left > 0; at += part, left -= part) {
        part = left < DNS_LABEL_MAX_BYTES ? left : DNS_LABEL_MAX_BYTES;
        out[*len] = (uint8_t)part;
        memcpy(out + *len + 1, at, part);
        *len += 1 + part;
    }
    finish(ENCODED_BRANCH, domain, out, len);
}

void dns_name_of_peer(struct span peer_id, const struct dns_domain *domain,
                      uint8_t out[DNS_NAME_MAX_BYTES], size_t *len)
{
    size_t room = DNS_NAME_MAX_BYTES - domain->len - strlen(PEER_BRANCH);
    struct dns_name name;

    if (host_write(peer_id, out, room, len)) {
        finish(PEER_BRANCH, domain, out, len);
        dns_name_read(&name, span_of(out, *len), domain);
        if (name.kind == DNS_PEER && span_equal(name.text, peer_id))
            return;
    }
    dns_name_of_encoded(peer_id, domain, out, len);
}

void dns_name_of_node(struct span node_name, const struct dns_domain *domain,
                      uint8_t out[DNS_NAME_MAX_BYTES], size_t *len)
{
    if (!host_write(node_name, out, DNS_NAME_MAX_BYTES - domain->len - strlen(NODE_BRANCH), len))
        *len = 0;
    finish(NODE_BRANCH, domain, out, len);
}

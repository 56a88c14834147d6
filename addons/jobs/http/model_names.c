// SPDX-License-Identifier: Apache-2.0
/* model_names.c - the short form of a model's name, and a Bloom filter of such names */
#include "addons/jobs/http/model_names.h"

#include "base/ascii.h"
#include "base/fnv.h"

#define BITS_PER_NAME 4

static struct span without_prefix(struct span name, const char *text)
{
    struct span prefix = span_of_text(text);

    return name.len > prefix.len && ascii_equal_nocase(span_of(name.data, prefix.len), prefix)
               ? span_of(name.data + prefix.len, name.len - prefix.len)
               : name;
}

struct span model_name_shortened(struct span name)
{
    const struct span tag = span_of_text(":latest");

    if (name.len > tag.len &&
        ascii_equal_nocase(span_of(name.data + name.len - tag.len, tag.len), tag))
        name.len -= tag.len;
    for (size_t i = 0; i + 3 < name.len; i++)
        if (memcmp(name.data + i, "://", 3) == 0) {
            name = span_of(name.data + i + 3, name.len - i - 3);
            break;
        }
    return without_prefix(without_prefix(name, "registry.ollama.ai/"), "library/");
}

/* FNV-1a, and then the finalizer of MurmurHash3, because all 64 bits are used. */
static uint64_t filter_hash(struct span name)
{
    uint64_t hash = FNV64_START;

    name = model_name_shortened(name);
    for (size_t i = 0; i < name.len; i++)
        hash = fnv64_add(hash, span_of(&(uint8_t){ascii_lower(name.data[i])}, 1));
    hash = (hash ^ hash >> 33) * UINT64_C(0xff51afd7ed558ccd);
    hash = (hash ^ hash >> 33) * UINT64_C(0xc4ceb9fe1a85ec53);
    return hash ^ hash >> 33;
}

static size_t filter_bit(const struct model_filter *filter, uint64_t hash, unsigned index)
{
    return (size_t)(uint16_t)(hash >> 16 * index) % (8 * filter->len);
}

void model_filter_add(struct model_filter *filter, struct span name)
{
    uint64_t hash = filter_hash(name);

    for (unsigned i = 0; i < BITS_PER_NAME && filter->len > 0; i++) {
        size_t bit = filter_bit(filter, hash, i);
        filter->bits[bit / 8] |= (uint8_t)(1u << bit % 8);
    }
}

bool model_filter_may_have(const struct model_filter *filter, struct span name)
{
    uint64_t hash = filter_hash(name);

    for (unsigned i = 0; i < BITS_PER_NAME && filter->len > 0; i++) {
        size_t bit = filter_bit(filter, hash, i);
        if ((filter->bits[bit / 8] >> bit % 8 & 1) == 0)
            return false;
    }
    return filter->len > 0;
}

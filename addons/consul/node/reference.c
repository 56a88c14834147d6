// SPDX-License-Identifier: Apache-2.0
/* reference.c - finds the names of routers, services and middlewares in the value of a label */
#include "addons/consul/node/reference.h"

#include "base/ascii.h"

/* Returns the kind of name that the label refers to, by the last part of its key, or NULL. */
static const char *reference_kind(const struct label *label)
{
    static const char *const kinds[][2] = {
        {"middlewares", "middlewares"},
        {"service", "services"},
        {"fallback", "services"},
        {"name", "services"}, /* weighted.services[0].name */
        {"serverstransport", "serverstransports"},
        {"parentrefs", "routers"},
    };
    struct span rest = label->field, last = rest;

    while (rest.len > 0)
        last = take_until(&rest, '.');
    struct span option = take_until(&last, '[');
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        if (ascii_equal_nocase(option, span_of_text(kinds[i][0])))
            return kinds[i][1];
    return NULL;
}

static bool reference_is_separator(uint8_t byte)
{
    return byte == ',' || byte == ' ';
}

bool reference_next(const struct label *label, size_t *at, struct reference *out)
{
    struct span value = label->value, key = label->key;
    const char *kind = label->kind >= LABEL_ROUTER ? reference_kind(label) : NULL;

    while (*at < value.len && reference_is_separator(value.data[*at]))
        ++*at;
    if (kind == NULL || *at == value.len)
        return false;
    size_t begin = *at;
    while (*at < value.len && !reference_is_separator(value.data[*at]))
        ++*at;
    struct span item = span_of(value.data + begin, *at - begin);
    out->name = take_until(&item, '@');
    out->provider = span_of(out->name.data + out->name.len, *at - begin - out->name.len);
    out->is_docker = span_equal(out->provider, span_of_text("@docker"));
    out->is_middleware = strcmp(kind, "middlewares") == 0;
    out->is_service = strcmp(kind, "services") == 0;
    (void)take_until(&key, '.');
    out->name_hash = labels_hash_name(take_until(&key, '.'), span_of_text(kind), out->name);
    return true;
}

bool reference_values_equal(const struct label *left, const struct label *right)
{
    size_t left_at = 0, right_at = 0;
    struct reference a, b;

    if (span_equal(left->value, right->value))
        return true;
    while (reference_next(left, &left_at, &a))
        if (!reference_next(right, &right_at, &b) || !span_equal(a.name, b.name) ||
            !span_equal(span_of(a.provider.data, a.is_docker ? 0 : a.provider.len),
                        span_of(b.provider.data, b.is_docker ? 0 : b.provider.len)))
            return false;
    return reference_kind(left) != NULL && !reference_next(right, &right_at, &b);
}

bool reference_may_be_in_catalogue(const struct reference *reference)
{
    return reference->is_docker || reference->provider.len == 0 ||
           span_equal(reference->provider, span_of_text("@consulcatalog"));
}

bool reference_is_foreign(const struct labels *labels, const struct reference *reference)
{
    return reference->is_docker && !labels_define(labels, reference->name_hash);
}

bool reference_providers_equal(const struct labels *left_labels, const struct label *left,
                               const struct labels *right_labels, const struct label *right)
{
    size_t left_at = 0, right_at = 0;
    struct reference a, b;

    while (reference_next(left, &left_at, &a) && reference_next(right, &right_at, &b))
        if (reference_is_foreign(left_labels, &a) != reference_is_foreign(right_labels, &b))
            return false;
    return true;
}

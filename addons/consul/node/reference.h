// SPDX-License-Identifier: Apache-2.0
/* reference.h - finds the names of routers, services and middlewares in the value of a label */
#pragma once

#include "addons/consul/node/labels.h"

struct reference {
    struct span name, provider; /* "auth" and "@docker"; both point into the value */
    uint64_t name_hash;         /* as in the labels that define the name */
    bool is_docker, is_middleware, is_service;
};

/* Reads the reference at offset *at, which starts as 0. Returns false at the end. */
bool reference_next(const struct label *, size_t *at, struct reference *);
/* Compares the values of two labels with the same key, ignoring "@docker" after a name. */
bool reference_values_equal(const struct label *, const struct label *);
/* Returns false for the name of another provider, such as auth@file. */
bool reference_may_be_in_catalogue(const struct reference *);
/* Returns true for NAME@docker, unless `labels` themselves define that name. */
bool reference_is_foreign(const struct labels *, const struct reference *);
/* For two labels with equal values, returns true if the same references are foreign in both. */
bool reference_providers_equal(const struct labels *left_labels, const struct label *left,
                               const struct labels *right_labels, const struct label *right);

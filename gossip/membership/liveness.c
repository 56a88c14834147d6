// SPDX-License-Identifier: Apache-2.0
/* liveness.c - PROOFs: signed statements that a member is alive, which nodes of release 1.2.0
 * need. */
#include "gossip/membership/liveness.h"

#include "gossip/core/core.h"
#include "gossip/membership/detector.h"
#include "gossip/membership/members.h"
#include "gossip/membership/outbox.h"
#include "gossip/membership/probes.h"

/* The protocol version of release 1.2.0. Nodes of older releases ignore PROOFs. */
#define LIVENESS_VERSION 4
/* The signed part of a PROOF begins with this number. No other signed statement does, so the
 * signature cannot be reused for a different one. */
#define LIVENESS_KIND      STATEMENT_LATER_NEWS
#define LIVENESS_MAX_BYTES 64

static void liveness_send(struct gossip *g, struct member *to, uint64_t requester, uint64_t random,
                          struct span signature)
{
    struct wire_message message = {.type = WIRE_PROOF, .proof = {requester, random, signature}};
    outbox_send(g, to, PRIORITY_PROBE, &message);
}

void liveness_request(struct gossip *g, struct member *target, const struct member *requester,
                      uint64_t random)
{
    if (requester->life->protocol_version == LIVENESS_VERSION &&
        target->life->protocol_version >= LIVENESS_VERSION)
        liveness_send(g, target, requester->life->tag, random, span_of("", 0));
}

/* Limits the number of PROOFs per second, because signing one costs far more than requesting it. */
static bool may_sign(struct gossip *g)
{
    struct detector *d = g->detector;
    if (g->now.mono_ms >= d->liveness_since_ms + 1000) {
        d->liveness_since_ms = g->now.mono_ms;
        d->liveness_proofs = 0;
    }
    return d->liveness_proofs++ < LIVENESS_PROOFS_PER_S;
}

/* Signs [kind, our tag, our epoch, requester, random], and sends the signature to the relay. */
static void liveness_sign(struct gossip *g, struct member *relay, uint64_t requester,
                          uint64_t random)
{
    uint8_t body[LIVENESS_MAX_BYTES], signature[SIGN_BYTES];
    if (!may_sign(g)) {
        drop_count(g, DROP_LIMIT);
        return;
    }
    struct wire_writer writer = {body, 0, sizeof body, false};
    wire_put_array(&writer, 5);
    wire_put_uint(&writer, LIVENESS_KIND);
    wire_put_uint(&writer, g->tag);
    wire_put_uint(&writer, g->epoch);
    wire_put_uint(&writer, requester);
    wire_put_uint(&writer, random);
    sign_make(&g->config.identity, &g->scope, SIGN_LATER, body, writer.len, signature);
    g->stats.signatures_made++;
    liveness_send(g, relay, requester, random, span_of(signature, sizeof signature));
}

void liveness_on_proof(struct gossip *g, struct member *from, const struct wire_message *message)
{
    uint64_t requester = message->proof.requester, random = message->proof.random;
    struct span signature = message->proof.signature;
    struct member *to = members_find(g, requester);
    if (signature.len <= 1) /* a PROOF without a signature is a request for one */
        liveness_sign(g, from, requester, random);
    else if (signature.len != SIGN_BYTES)
        drop_count(g, DROP_MALFORMED);
    else if (requester == g->tag)
        /* Relays of release 1.2.0 forward a PROOF for our own probe. We need only their ACK. */
        return;
    else if (to != NULL && probes_requested(g, from, requester, random))
        liveness_send(g, to, requester, random, signature);
    else
        drop_count(g, DROP_UNSOLICITED);
}

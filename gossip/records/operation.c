// SPDX-License-Identifier: Apache-2.0
/* operation.c - decodes and verifies the operations in a log, which are records and deletes */
#include "gossip/records/operation.h"

#include <assert.h>
#include <string.h>

#include "gossip/core/core.h"
#include "gossip/membership/members.h"

/* Enforces that either all operations on a peer have a peer_version or none do, depending on the
 * peer_id. If they were mixed, their order could be circular: a beats b by peer_version, b beats c
 * by seq, and c beats a by seq. The winner would then depend on which operation arrived first. */
bool operation_read(struct span statement, struct operation_key *out)
{
    struct record record;
    struct deletion deletion;
    struct later_operation later;
    struct key_public key;
    bool is_read = false, is_signed = false;
    enum statement_kind kind = statement_kind_of(statement);
    if (kind == STATEMENT_RECORD) {
        is_read = statement_read_record(statement, &record);
        is_signed = record.peer.is_signed;
    } else if (kind == STATEMENT_DELETION) {
        is_read = statement_read_deletion(statement, &deletion);
        is_signed = deletion.is_signed;
    } else if (kind == STATEMENT_LATER_OPERATION) {
        is_read = statement_read_later_operation(statement, &later);
        is_signed = later.is_signed;
    }
    if (!is_read)
        return false;
    *out = operation_key_of(statement);
    out->kind = kind;
    return is_signed == statement_peer_key(out->peer_id, &key);
}

struct log_signer operation_signer(struct gossip *g, const struct log *log)
{
    return (struct log_signer){&log->member->life->id, &g->scope, g->config.store, &g->last_root,
                               &g->stats.signatures_verified};
}

struct blob *operation_verify_home(const struct log_signer *signer, struct span statement,
                                   enum statement_kind kind)
{
    /* Count verified signatures for the statistics. Two records can share one signature, so skip
     * the second of them, for which statement_place returns 3. */
    *signer->verified += statement_place(statement.data) != 3;
    return statement_verify_next(signer->store, signer->last_root, statement, kind, signer->home,
                                 signer->scope);
}

static struct blob *blob_known(const struct log_signer *signer, struct span statement)
{
    struct blob *known = signer->store == NULL ? NULL
                                               : blob_store_find(signer->store, statement,
                                                                 signer->home, signer->scope);
    return known != NULL ? known : blob_new(statement);
}

/* Verifies a signature made by the peer itself. The result is cached under the peer's key with an
 * empty scope, because peers sign without a cluster's scope. So it can't be confused with a
 * signature by the home node. */
static bool peer_signature_holds(const struct log_signer *signer, struct blob *blob)
{
    static const struct sign_scope no_scope;
    struct record record;
    struct key_public peer;
    if (!statement_read_record(blob_span(blob), &record) ||
        !statement_peer_key(record.peer.peer_id, &peer))
        return false;
    ++*signer->verified;
    if (signer->store == NULL)
        return statement_peer_verify(&record.peer);
    struct blob *known = blob_store_find(signer->store, blob_span(blob), &peer, &no_scope);
    bool holds = known != NULL || statement_peer_verify(&record.peer);
    if (holds && known == NULL)
        blob_store_add(signer->store, blob, &peer, &no_scope);
    blob_release(known);
    return holds;
}

struct blob *operation_verify(const struct log_signer *signer, struct span statement,
                              enum statement_kind kind, bool is_covered)
{
    struct key_public peer;
    struct blob *blob =
        is_covered ? blob_known(signer, statement) : operation_verify_home(signer, statement, kind);
    if (blob == NULL || kind != STATEMENT_RECORD ||
        !statement_peer_key(statement_peer_id_of(statement), &peer) ||
        peer_signature_holds(signer, blob))
        return blob;
    blob_release(blob);
    return NULL;
}

/* --- Batches --- */

bool operation_next(const struct wire_batch *batch, struct wire_list *left, uint64_t after,
                    struct span *statement, struct operation_key *step)
{
    return wire_list_bin(left, statement) && operation_read(*statement, step) &&
           step->home == batch->home && step->epoch == batch->epoch && step->version > after &&
           step->version <= batch->v1;
}

void operation_verify_all(const struct log_signer *signer, const struct wire_batch *batch,
                          uint64_t known, uint64_t covered, struct verified *out)
{
    struct wire_list list = batch->statements;
    uint64_t after = batch->v0;
    assert(list.count <= WIRE_LIST_MAX);
    out->count = 0;
    out->drop = DROP_MALFORMED;
    for (uint32_t i = 0; list.count > 0; i++) {
        struct span statement;
        struct operation_key step;
        if (!operation_next(batch, &list, after, &statement, &step))
            return;
        after = step.version;
        if (after <= known)
            continue; /* the log already contains this operation, so it need not be verified */
        struct blob *blob =
            operation_verify(signer, statement, step.kind, (covered & operation_mask_bit(i)) != 0);
        if (blob == NULL) {
            out->drop = DROP_BAD_SIGNATURE;
            return;
        }
        out->statements[out->count++] = blob;
    }
    out->drop = DROP_NONE;
}

bool operation_take_all(struct gossip *g, const struct log *log, const struct wire_batch *batch,
                        struct verified *verified, struct blob *out[WIRE_LIST_MAX], uint32_t *count)
{
    struct verified now;
    if (verified == NULL) {
        struct log_signer signer = operation_signer(g, log);
        operation_verify_all(&signer, batch, log->applied, 0, &now);
        verified = &now;
    }
    *count = verified->count;
    verified->count = 0;
    memcpy(out, verified->statements, *count * sizeof *out);
    if (verified->drop != DROP_NONE)
        drop_count(g, verified->drop);
    return verified->drop == DROP_NONE;
}

// SPDX-License-Identifier: Apache-2.0
/* job_upload.h - sends the body of a large job in pieces, and keeps it for another attempt */
#pragma once

#include "node/registry/api/api.h"

struct job_upload {
    /* The body of a large job, or empty once it cannot be sent again. Belongs to the exchange until
     * it has been sent, and then to `resend`, which does not count towards the client's budget. */
    struct span whole;
    struct buffer resend;
    size_t first_bytes, sent; /* size of its first piece, and of all that the worker has received */
};

/* Sends the worker the next piece of a large job. Never sends a piece twice in one attempt, or a
 * worker could make this node send far more data than the client did. */
void job_upload_send_piece(struct api *, struct job_upload *, struct http_exchange *, uint64_t job,
                           uint32_t wanted);
/* Frees the body if it is only kept for another attempt. */
void job_upload_drop_resend(struct api *, struct job_upload *);

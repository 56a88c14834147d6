// SPDX-License-Identifier: Apache-2.0
/* job_upload.c - sends the body of a large job in pieces, and keeps it for another attempt */
#include "addons/jobs/node/job_upload.h"

#include "addons/jobs/node/work.h"

/* Memory for large jobs that have been sent, but may have to go to another worker: two of the
 * largest size, or about 20 prompts with a photo. Further jobs cannot fail over. */
#define RESEND_MAX_BYTES (64u << 20)

void job_upload_drop_resend(struct api *api, struct job_upload *upload)
{
    if (upload->resend.len == 0)
        return;
    work_of(api)->requests.resend_bytes -= upload->resend.len;
    buffer_free(&upload->resend);
    upload->whole = span_of("", 0);
}

void job_upload_send_piece(struct api *api, struct job_upload *upload,
                           struct http_exchange *exchange, uint64_t job, uint32_t wanted)
{
    if (wanted != upload->sent || wanted >= upload->whole.len)
        return;
    struct span piece = span_of(upload->whole.data + wanted, upload->whole.len - wanted);
    piece.len = piece.len < JOB_PIECE_BYTES ? piece.len : JOB_PIECE_BYTES;
    jobs_send_piece(work_of(api)->jobs, api->http.now_ms, job, piece);
    upload->sent += piece.len;
    if (upload->sent < upload->whole.len || upload->resend.len > 0)
        return;
    upload->resend = http_exchange_take_body(exchange);
    work_of(api)->requests.resend_bytes += upload->resend.len;
    if (work_of(api)->requests.resend_bytes > RESEND_MAX_BYTES)
        job_upload_drop_resend(api, upload);
}

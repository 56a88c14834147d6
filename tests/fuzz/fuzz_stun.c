// SPDX-License-Identifier: Apache-2.0
/* fuzz_stun.c - STUN datagrams from untrusted clients
 *
 * An answer must be small and repeat its request's transaction id. If it is sent back as a request,
 * it must go unanswered, or two servers could answer each other forever. The first byte selects
 * IPv4 or IPv6. */
#include "node/adapters/stun/stun.h"
#include "tests/fuzz/fuzz.h"
#include "tests/support/guard.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct addr from = {.family = ADDR_IPV4, .ip = {192, 0, 2, 1}, .port = 1024};
    uint8_t answer[STUN_ANSWER_MAX_BYTES], again[STUN_ANSWER_MAX_BYTES];

    if (size < 1 || size > 1 + STUN_REQUEST_MAX_BYTES)
        return 0;
    if (data[0] % 2 == 1)
        from.family = ADDR_IPV6;
    uint8_t *input = guard_copy(data + 1, size - 1);
    size_t len = stun_answer(span_of(input, size - 1), &from, answer);
    require(len <= sizeof answer && len % 4 == 0);
    if (len > 0) {
        require(len >= 32 && memcmp(answer + 4, input + 4, 16) == 0);
        require((size_t)(answer[2] << 8 | answer[3]) == len - 20);
        require(stun_answer(span_of(answer, len), &from, again) == 0);
    }
    guard_free(input, size - 1);
    return 0;
}

// SPDX-License-Identifier: Apache-2.0
/* fuzz_invitation.c - input that a new node reads before it can trust anybody: an invitation, an
 * answer that anybody may have sent, and the settings in it */
#include <string.h>

#include "crypto/invitation.h"
#include "crypto/key.h"
#include "tests/fuzz/fuzz.h"
#include "tests/support/guard.h"
#include "tools/client/json_text.h"
#include "tools/setup/welcome.h"

static void read_answer(const uint8_t *data, size_t size)
{
    static const uint8_t secret[INVITATION_SECRET_BYTES] = {1};
    static uint8_t own[INVITATION_KEY_BYTES], question[INVITATION_QUESTION_BYTES];
    uint8_t *answer = guard_copy(data, size), *text = guard_copy(NULL, size);
    char name[INVITATION_NAME_BYTES + 1];
    size_t len;

    if (question[0] == 0)
        invitation_ask(secret, "new", own, question);
    require(!invitation_read(secret, own, question, answer, size, text, size, &len) && len == 0);
    require(size < INVITATION_QUESTION_BYTES || !invitation_is_asked(secret, answer, name));
    guard_free(text, size);
    guard_free(answer, size);
}

/* Checks that each setting takes exactly one line, whatever its value contains. */
static void read_settings(const char *text)
{
    json_auto_t *answer = json_text_read(text, 0);
    auto_free char *settings = welcome_settings(answer), *keys = welcome_keys(answer);

    for (const char *line = settings; line != NULL && *line != '\0'; line = strchr(line, '\n') + 1)
        require(strncmp(line, "cluster = \"", 11) == 0 || strncmp(line, "access = \"", 10) == 0 ||
                strncmp(line, "name = \"", 8) == 0 || strncmp(line, "seed = \"", 8) == 0);
    require(keys == NULL || strlen(keys) % (2 * SEAL_KEY_BYTES + 1) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t secret[INVITATION_SECRET_BYTES];
    struct nodes nodes = {.count = 0};
    auto_free char *text = memory_own(strndup((const char *)data, size));

    require(key_library_init());
    read_answer(data, size);
    (void)welcome_read_invitation(text, &nodes, secret);
    nodes_free(&nodes);
    read_settings(text);
    return 0;
}

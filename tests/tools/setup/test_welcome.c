// SPDX-License-Identifier: Apache-2.0
/* test_welcome.c - parsing invitations, and the settings that a new node receives */
#include "tools/setup/welcome.h"

#include <criterion/criterion.h>
#include <string.h>

#include "crypto/key.h"
#include "tools/client/memory.h"

#define SECRET "AAECAwQFBgcICQoLDA0ODw"
#define KEY    "000102030405060708090a0b0c0d0e0f000102030405060708090a0b0c0d0e0f"

Test(welcome, an_invitation_is_read_as_it_was_written)
{
    json_auto_t *urls = json_pack("[s, s]", "http://10.0.0.1:4780", "https://a.example/x");
    auto_free char *text = welcome_invitation(urls, SECRET);
    struct nodes nodes = {.count = 0};
    uint8_t secret[INVITATION_SECRET_BYTES];
    cr_assert_str_eq(text, "10.0.0.1:4780,https://a.example/x/" SECRET);
    cr_assert(welcome_read_invitation(text, &nodes, secret));
    cr_assert_eq(nodes.count, 2);
    cr_assert_str_eq(nodes.urls[0], "http://10.0.0.1:4780");
    cr_assert_str_eq(nodes.urls[1], "https://a.example/x");
    cr_assert(secret[0] == 0 && secret[15] == 15);
    nodes_free(&nodes);
}

Test(welcome, no_other_text_is_an_invitation)
{
    static const char *const wrong[] = {"",
                                        "/",
                                        SECRET,
                                        "/" SECRET,
                                        "10.0.0.1:4780",
                                        "10.0.0.1/",
                                        "10.0.0.1/AAECAwQFBgcICQoLDA0O",
                                        "10.0.0.1/" SECRET "AA",
                                        "10.0.0.1/" SECRET " ",
                                        "10.0.0.1/" SECRET "/"};
    uint8_t secret[INVITATION_SECRET_BYTES];
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        struct nodes nodes = {.count = 0};
        cr_assert_not(welcome_read_invitation(wrong[i], &nodes, secret), "%s", wrong[i]);
        nodes_free(&nodes);
    }
}

Test(welcome, settings_and_keys_are_lines_of_their_files)
{
    json_auto_t *answer =
        json_pack("{s:s, s:s, s:[s, s], s:[s, s]}", "access", "all", "cluster", "our # one", "keys",
                  KEY, KEY, "seeds", "10.0.0.1:4747", "a.example:1");
    auto_free char *settings = welcome_settings(answer), *keys = welcome_keys(answer);
    cr_assert_str_eq(settings,
                     "cluster = \"our # one\"\naccess = \"all\"\nseed = \"10.0.0.1:4747\"\n"
                     "seed = \"a.example:1\"\n");
    cr_assert_str_eq(keys, KEY "\n" KEY "\n");
}

/* A value must not be able to end its line and add another option, which could make the node less
 * safe. */
Test(welcome, no_value_leaves_its_line)
{
    for (int byte = 1; byte < 128; byte++) {
        const char text[] = {'a', (char)byte, 'b', '\0'};
        bool is_bad = byte < ' ' || byte == '"' || byte == 0x7f;
        json_auto_t *answer =
            json_pack("{s:s, s:[s], s:[s]}", "cluster", "c", "seeds", text, "keys", text);
        auto_free char *settings = welcome_settings(answer);
        cr_assert_eq(settings == NULL, is_bad, "byte %d", byte);
        cr_assert_null(welcome_keys(answer));
    }
}

Test(welcome, what_is_missing_is_an_error)
{
    static const char *const wrong[] = {"{}", "[]", "{\"cluster\":\"c\",\"seeds\":[],\"keys\":[]}",
                                        "{\"cluster\":1,\"seeds\":[1],\"keys\":[1]}",
                                        "{\"cluster\":\"c\",\"seeds\":\"s\",\"keys\":\"k\"}"};
    cr_assert_null(welcome_settings(NULL));
    cr_assert_null(welcome_keys(NULL));
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        json_auto_t *answer = json_loads(wrong[i], 0, NULL);
        cr_assert_null(welcome_settings(answer), "%s", wrong[i]);
        cr_assert_null(welcome_keys(answer), "%s", wrong[i]);
    }
}

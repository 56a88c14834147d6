// SPDX-License-Identifier: Apache-2.0
/* secrets.c - hides tokens and passwords from other processes */
#include "tools/client/secrets.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "crypto/hex.h"
#include "crypto/key.h"
#include "tools/client/admin.h"
#include "tools/client/client.h"
#include "tools/client/memory.h"

char *secret_take(char *value)
{
    /* Keeps the copies in a list, so that leak checkers know that they are still in use. */
    static struct taken {
        struct taken *next;
        char text[];
    } * all;
    size_t len = strlen(value);
    struct taken *own = memory_own(malloc(sizeof *own + len + 1));
    memcpy(own->text, value, len + 1);
    memset(value, '*', len);
    own->next = all;
    all = own;
    return own->text;
}

/* Returns the "user:password" of the first URL that has one, or NULL. */
static char *credentials_find(char *text, size_t *len)
{
    while ((text = strstr(text, "://")) != NULL) {
        text += 3;
        const char *at = memrchr(text, '@', strcspn(text, "/ "));
        if (at != NULL && at > text) {
            *len = (size_t)(at - text);
            return text;
        }
    }
    return NULL;
}

char *secret_take_url(char *value)
{
    size_t len;
    return credentials_find(value, &len) != NULL ? secret_take(value) : value;
}

char *secrets_hide_in(char *text)
{
    size_t len;
    for (char *rest = text; (rest = credentials_find(rest, &len)) != NULL;) {
        *rest++ = '*';
        memmove(rest, rest + len - 1, strlen(rest + len - 1) + 1);
    }
    return text;
}

/* Tokens are always secret. AURORA_NODE is a secret only if its URL contains a password. */
bool secret_is_in(const char *variable)
{
    static const char *const names[] = {CLIENT_API_KEY "=", CLIENT_TOKEN "=", ADMIN_TOKEN_FILE "="};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strncmp(variable, names[i], strlen(names[i])) == 0)
            return true;
    return strncmp(variable, "AURORA_NODE=", 12) == 0 && strchr(variable, '@') != NULL;
}

void secrets_take_all(void)
{
    for (char **variable = environ; *variable != NULL; variable++)
        if (secret_is_in(*variable))
            *variable = secret_take(*variable);
}

char *secret_random(size_t bytes)
{
    uint8_t random[32];
    char digits[HEX_SIZE(sizeof random)];

    if (bytes > sizeof random || !key_library_init())
        abort();
    key_random(random, bytes);
    hex_encode(random, bytes, digits, sizeof digits);
    return memory_own(strdup(digits));
}

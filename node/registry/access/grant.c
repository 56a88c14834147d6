// SPDX-License-Identifier: Apache-2.0
/* grant.c - parses requests for access tokens, and creates the tokens */
#include "node/registry/access/grant.h"

#include <assert.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/digits.h"
#include "base/json_scan.h"
#include "base/text.h"
#include "gossip/lease/permit.h"
#include "node/system/log.h"
#include "node/system/time_text.h"

#define TOO_LONG                                                                                  \
    "can: too many permissions for one token; together with a space between them, they may have " \
    "up to 400 bytes"
static_assert(CLAIMS_SCOPE_MAX_BYTES == 400, "as TOO_LONG says");

static bool grant_refuse(char error[ERROR_MAX_BYTES], const char *text)
{
    snprintf(error, ERROR_MAX_BYTES, "%s", text);
    return false;
}

/* Returns why a `send:` pattern is a mistake, or NULL. `register:` patterns are not checked, since
 * earlier releases accept all of them. */
static const char *send_pattern_fault(const char *right)
{
    static const char prefix[] = "send:";

    if (strncmp(right, prefix, sizeof prefix - 1) != 0)
        return NULL;
    const char *pattern = right + sizeof prefix - 1, *slash = strchr(pattern, '/');
    if (strchr(pattern, ',') != NULL)
        return "contains a comma; use a separate permission for each archetype or peer";
    if (slash != NULL && (slash == pattern || slash[1] == '\0'))
        return "has an empty archetype or ID; use * to match any, as in send:*/ID";
    return NULL;
}

static bool scope_add(struct claims *claims, struct span value, char error[ERROR_MAX_BYTES])
{
    uint8_t room[CLAIMS_SCOPE_MAX_BYTES * 6 + 2];
    char right[CLAIMS_SCOPE_MAX_BYTES + 1];
    size_t used = strlen(claims->scope), len;
    struct span text;

    if (value.len > sizeof room)
        return grant_refuse(error, TOO_LONG);
    if (!json_scan_text(value, room, &text) || !text_is_clean(text, 1, sizeof room) ||
        memchr(text.data, ' ', text.len) != NULL)
        return grant_refuse(error, "can: each permission must be a string without spaces");
    if (used + (used > 0) + text.len > CLAIMS_SCOPE_MAX_BYTES)
        return grant_refuse(error, TOO_LONG);
    memcpy(right, text.data, text.len);
    right[text.len] = '\0';
    if (claims_wrong_right(right, &len) != NULL) {
        snprintf(error, ERROR_MAX_BYTES,
                 "can: \"%.100s\" is not a permission; use read, register, register:ARCHETYPE, "
                 "register:ARCHETYPE/ID, send, send:ARCHETYPE, send:ARCHETYPE/ID, rooms, "
                 "signalling, public or admin",
                 right);
        return false;
    }
    if (send_pattern_fault(right) != NULL) {
        snprintf(error, ERROR_MAX_BYTES, "can: \"%.100s\" %s", right, send_pattern_fault(right));
        return false;
    }
    if (used > 0)
        claims->scope[used++] = ' ';
    memcpy(claims->scope + used, right, text.len + 1);
    return true;
}

static bool rights_read(struct claims *claims, struct span list, char error[ERROR_MAX_BYTES])
{
    struct json_members rights;
    struct span value;

    if (!json_scan_elements_begin(&rights, list))
        return grant_refuse(error, "can: must be a list of permissions, such as [\"read\"]");
    while (json_scan_elements_next(&rights, &value))
        if (!scope_add(claims, value, error))
            return false;
    return true;
}

static bool grant_name_read(struct claims *claims, struct span value, char error[ERROR_MAX_BYTES])
{
    uint8_t room[CLAIMS_NAME_MAX_BYTES * 6 + 2];
    struct span text;

    if (value.len > sizeof room || !json_scan_text(value, room, &text) ||
        !text_is_clean(text, 0, CLAIMS_NAME_MAX_BYTES))
        return grant_refuse(error, "name: must be a single line of at most 64 bytes");
    if (text.len > 0)
        memcpy(claims->name, text.data, text.len);
    return true;
}

static bool grant_member_read(struct claims *claims, const struct json_member *member,
                              uint64_t *for_s, char error[ERROR_MAX_BYTES])
{
    if (json_scan_equals(member->key, span_of_text("can")))
        return rights_read(claims, member->value, error);
    if (json_scan_equals(member->key, span_of_text("name")))
        return grant_name_read(claims, member->value, error);
    if (!json_scan_equals(member->key, span_of_text("for_seconds")))
        return grant_refuse(error, "unknown field; the valid fields are can, for_seconds and name");
    return (digits_read(member->value, GRANT_FOR_MAX_S, for_s) && *for_s > 0) ||
           grant_refuse(error, "for_seconds: must be a whole number from 1 to 34560000 (400 days)");
}

/* Returns true if the encoded token will fit into JWS_PAYLOAD_MAX_BYTES. Quotes and backslashes
 * count twice, because JSON escapes them. */
static bool claims_fit(const struct claims *claims)
{
    char room[JWS_PAYLOAD_MAX_BYTES];
    struct claims longest = *claims;
    struct buffer payload;

    memset(longest.cluster, '"', sizeof longest.cluster - 1);
    claims_new_nonce(longest.nonce);
    longest.renewal = RENEWAL_MANUAL;
    buffer_init_in(&payload, room, sizeof room);
    claims_write(&longest, &payload);
    return !payload.is_full;
}

bool grant_read(struct span request, uint64_t now_s, struct claims *claims,
                char error[ERROR_MAX_BYTES])
{
    struct json_members members;
    struct json_member member;
    uint64_t for_s = GRANT_FOR_S;

    memset(claims, 0, sizeof *claims);
    if (!json_scan_is_valid(request, NULL) || !json_scan_members_begin(&members, request))
        return grant_refuse(error, "the request must be a JSON object");
    while (json_scan_members_next(&members, &member))
        if (!grant_member_read(claims, &member, &for_s, error))
            return false;
    if (claims->scope[0] == '\0')
        return grant_refuse(
            error,
            "can: this field is required; specify a list of permissions, such as [\"read\"]");
    claims->is_public = permit_scope_has(claims->scope, "public");
    if (claims->is_public && claims_can(claims, "admin"))
        return grant_refuse(error, "can: a public token cannot have the `admin` permission");
    if (claims->is_public && !claims_can(claims, "read") && !claims_can(claims, "register") &&
        !claims_can_send_some(claims) && !claims_can(claims, "rooms") &&
        !claims_can(claims, "signalling"))
        return grant_refuse(error, "can: `public` only restricts other permissions; add one, such "
                                   "as `read`");
    claims->made_s = now_s;
    claims->ends_s = now_s + for_s;
    claims_new_id(claims->ends_s, claims->id);
    return claims_fit(claims) || grant_refuse(error, "can: too many permissions for one token");
}

/* --- The requesting user --- */

/* Finds a user's name, but only in /etc/passwd. Other sources, such as LDAP, can take seconds. */
static bool user_name(uid_t uid, char out[CLAIMS_USER_SIZE])
{
    FILE *users = fopen("/etc/passwd", "re");
    const struct passwd *user = NULL;

    while (users != NULL && (user = fgetpwent(users)) != NULL && user->pw_uid != uid)
        ;
    if (user != NULL)
        snprintf(out, CLAIMS_USER_SIZE, "%s", user->pw_name);
    if (users != NULL)
        fclose(users);
    return user != NULL;
}

void grant_take_user(struct claims *claims, int socket)
{
    struct ucred user;
    socklen_t len = sizeof user;

    /* Ignore user 65534 (nobody). If the node runs in a container with its own user namespace, all
     * outside users appear as this one. */
    if (getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &user, &len) == 0 && user.uid != 65534 &&
        !user_name(user.uid, claims->user))
        snprintf(claims->user, sizeof claims->user, "user %u", (unsigned)user.uid);
}

char *grant_user(const struct claims *claims, char out[CLAIMS_WHO_SIZE])
{
    snprintf(out, CLAIMS_WHO_SIZE, "%s on this machine",
             claims->user[0] != '\0' ? claims->user : "an administrator");
    return out;
}

/* Names a token for `aurora` commands after the user who runs them. All nodes that carry out a
 * command can then log who gave it. */
static void grant_name_command(struct claims *claims)
{
    char host[32] = "this machine", name[sizeof claims->user + sizeof host + 4];

    (void)gethostname(host, sizeof host - 1);
    snprintf(name, sizeof name, "%s on %s",
             claims->user[0] != '\0' ? claims->user : "administrator", host);
    snprintf(claims->name, sizeof claims->name, "%.*s", (int)sizeof claims->name - 1, name);
}

bool grant_name_after_user(struct claims *claims)
{
    char given[sizeof claims->name];

    memcpy(given, claims->name, sizeof given);
    grant_name_command(claims);
    size_t len = strlen(claims->name), room = sizeof claims->name - len;
    return given[0] == '\0' || (size_t)snprintf(claims->name + len, room, ": %s", given) < room;
}

static void grant_log(const struct claims *claims, const struct claims *by)
{
    char who[CLAIMS_WHO_SIZE];

    log_say(LOG_LEVEL_INFO, "token.made", "an access token was created", log_text("id", claims->id),
            log_text("name", claims->name),
            log_text("by", by != NULL ? claims_who(by, who) : grant_user(claims, who)),
            log_number("seconds", claims->ends_s - claims->made_s),
            log_text("rights", claims->scope));
}

bool grant_for_commands(struct access *access, const struct claims *wanted, uint64_t now_s,
                        char token[JWS_SIZE])
{
    struct claims claims = *wanted;

    claims.made_s = now_s;
    claims.renewal = RENEWAL_AUTOMATIC;
    grant_name_command(&claims);
    if (!access_grant(access, NULL, &claims, token))
        return false;
    grant_log(&claims, NULL);
    return true;
}

bool grant_write_by(struct access *access, const struct claims *by, const struct claims *wanted,
                    uint64_t now_s, struct json_writer *json)
{
    char token[JWS_SIZE], time[TIME_TEXT_ISO_BYTES];
    struct claims claims = *wanted;

    claims.made_s = now_s;
    claims.renewal = RENEWAL_MANUAL;
    if (by == NULL && claims.name[0] == '\0' && claims.ends_s <= now_s + ACCESS_BRIEF_S)
        grant_name_command(&claims);
    if (!access_grant(access, by, &claims, token))
        return false;
    grant_log(&claims, by);
    writer_put_string(json, "token", token);
    writer_put_string(json, "id", claims.id);
    writer_put_string(json, "name", claims.name);
    writer_put_string(json, "rights", claims.scope);
    writer_put_string(json, "ends", time_text_iso(claims.ends_s * 1000000, time));
    if (claims.ends_s > now_s + ACCESS_BRIEF_S &&
        access_describe(access, claims.id).scope[0] == '\0')
        writer_put_string(json, "warning",
                          "the token list is full, so this token is not listed, and will not "
                          "survive a key rotation; revoke the tokens that you no longer need");
    return true;
}

bool grant_write(struct access *access, const struct claims *claims, uint64_t now_s,
                 struct json_writer *json)
{
    return grant_write_by(access, NULL, claims, now_s, json);
}

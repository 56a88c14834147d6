// SPDX-License-Identifier: Apache-2.0
/* json_object.c - finds several members of a JSON object while parsing it only once */
#include "base/json_object.h"

bool json_object_read(struct json_object *object, struct span text)
{
    struct json_members members;
    struct json_member member;

    object->text = text;
    object->count = 0;
    if (!json_scan_members_begin(&members, text))
        return false;
    while (json_scan_members_next(&members, &member)) {
        if (object->count == JSON_OBJECT_MEMBERS_MAX)
            return false;
        object->members[object->count++] = member;
    }
    return json_scan_members_ended(&members);
}

struct span json_object_find(const struct json_object *object, const char *name, bool *is_twice)
{
    struct span value = {NULL, 0}, key = span_of_text(name);

    *is_twice = false;
    for (size_t i = 0; i < object->count; i++) {
        if (!json_scan_equals(object->members[i].key, key))
            continue;
        *is_twice = value.data != NULL;
        value = object->members[i].value;
    }
    return value;
}

struct span json_object_member(const struct json_object *object, const char *name)
{
    bool is_twice;

    return json_object_find(object, name, &is_twice);
}

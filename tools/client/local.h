// SPDX-License-Identifier: Apache-2.0
/* local.h - finds nodes on this machine through their data directories, which contain their
 * addresses and certificates
 *
 * Local commands connect to a loopback address, for which the node's certificate is not valid. So
 * they check only that the server has the certificate's key. */
#pragma once

#include <curl/curl.h>
#include <stdbool.h>

#include "base/service_names.h"

/* Returns the default data directory of a node that belongs to the user, or NULL if the user has no
 * home directory. The string stays valid until the program ends. */
const char *local_own_folder(void);
/* Returns true if the path leads to that directory, however it is spelled. */
bool local_is_own_folder(const char *path);

/* Returns the URL of the node that uses this data directory, or NULL and sets errno if it is not
 * running. The string stays valid until the program ends. */
const char *local_find(const char *folder);
/* Returns the URL for an entry of struct nodes, which is a URL or a data directory. Checks the
 * directory on each call, because its node may have started since. Returns NULL if it is not
 * running. For a followed URL, returns the last result of local_refresh. */
const char *local_url(const char *node);
/* Records that this URL stands for the node in a data directory, wherever it listens later. */
void local_follow(const char *url, const char *folder);
/* Finds a followed node again, because a restart may change its port, scheme or certificate.
 * Returns its last known URL. Returns any other entry of struct nodes unchanged. */
const char *local_refresh(const char *node);
/* Returns true if the data directory says that its node listens at this address, "IP:PORT". */
bool local_listens_at(const char *folder, const char *address);
/* Returns the ID of the node that is running in this directory, which the caller frees, or NULL. */
char *local_id(const char *folder);
/* Returns true if the URL belongs to a local node or to its reverse proxy. */
bool local_is(const char *url);
/* Makes curl connect directly to a local node. Does nothing for other URLs. */
void local_reach(CURL *, const char *url);

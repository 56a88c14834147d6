// SPDX-License-Identifier: Apache-2.0
/* diagnosis.c - finds out why this node and other members cannot reach each other */
#include "node/daemon/diagnosis.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "node/daemon/config/limits.h"
#include "node/system/net.h"

/* Returns true if the system has refused every datagram for MUTE_MS. A single accepted datagram
 * rules this out, since the others may have gone to an unreachable address. */
static bool is_mute(struct diagnosis *diagnosis, struct udp *udp, uint64_t now_ms)
{
    if (udp->taken != diagnosis->taken) {
        diagnosis->taken = udp->taken;
        diagnosis->refused_ms = 0;
        udp->refusal = 0;
    }
    if (udp->refusal != 0 && diagnosis->refused_ms == 0)
        diagnosis->refused_ms = now_ms;
    return diagnosis->refused_ms != 0 && now_ms - diagnosis->refused_ms >= MUTE_MS;
}

/* Returns true if the host has lost one of the addresses, by trying to bind each again. Send errors
 * would not reveal this: Linux keeps sending from an IPv6 address that the host no longer has. */
static bool is_address_gone(const struct udp *udp)
{
    for (size_t i = 0; i < udp->count; i++) {
        struct addr addr = udp->addrs[i];

        addr.port = 0;
        int fd = net_open(SOCK_DGRAM, &addr);
        if (fd < 0 && errno == EADDRNOTAVAIL)
            return true;
        if (fd >= 0)
            close(fd);
    }
    return false;
}

/* Returns the reason why nodes cannot reach each other. TROUBLE_UNHEARD (the others do not hear us)
 * never turns into TROUBLE_CUT_OFF (we do not hear them): members that consider this node dead soon
 * stop sending to it, so their silence proves nothing. */
static enum trouble trouble_of(const struct udp *udp, bool is_mute_now, enum unready why,
                               bool is_alone, enum trouble before)
{
    bool is_apart = why == UNREADY_CUT_OFF || why == UNREADY_UNHEARD;

    if (!is_mute_now && !is_apart)
        return is_alone ? TROUBLE_ALONE : TROUBLE_NONE;
    if (is_address_gone(udp))
        return TROUBLE_ADDRESS_GONE;
    if (is_mute_now)
        return udp->refusal == EPERM || udp->refusal == EACCES ? TROUBLE_FORBIDDEN
                                                               : TROUBLE_NO_ROUTE;
    return why == UNREADY_CUT_OFF && before != TROUBLE_UNHEARD ? TROUBLE_CUT_OFF : TROUBLE_UNHEARD;
}

/* Logs a new problem. Skips TROUBLE_CUT_OFF and TROUBLE_ALONE, because narrate.c logs them. */
static void say(struct diagnosis *diagnosis, const struct udp *udp)
{
    enum trouble trouble = diagnosis->trouble;

    if (trouble == TROUBLE_CUT_OFF || trouble == TROUBLE_ALONE || trouble == diagnosis->logged)
        return;
    diagnosis->logged = trouble;
    bool has_error = trouble != TROUBLE_NONE && udp->refusal != 0;
    trouble_log(trouble, has_error ? strerror(udp->refusal) : NULL);
}

enum trouble diagnosis_make(struct diagnosis *diagnosis, struct udp *udp, enum unready why,
                            bool is_alone, uint64_t now_ms)
{
    bool is_mute_now = is_mute(diagnosis, udp, now_ms);

    diagnosis->trouble = trouble_of(udp, is_mute_now, why, is_alone, diagnosis->trouble);
    say(diagnosis, udp);
    return diagnosis->trouble;
}

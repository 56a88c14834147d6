// SPDX-License-Identifier: Apache-2.0
/* signals.c - the signalling messages of Aurora's client and of PeerJS
 *
 * The descriptions have the form that Chromium gives them for a data channel, with one network
 * interface and a STUN server. Aurora's client puts the host candidate into the description, and
 * sends the reflexive one in a message of its own. PeerJS has such a message for each. */
#include "tests/bench/pages/page.h"

#include <string.h>

#define ANNOUNCEMENT                \
    ",\"compression\":\"deflate\"," \
    "\"features\":[\"messages\",\"streams\",\"requests\",\"load\",\"candidates\"]"

#define EOL "\\r\\n"
#define HOST_CANDIDATE                                                                        \
    "candidate:4278708207 1 udp 2113937151 b93aa2da-5fad-41d8-a005-0496e967e21f.local 52379 " \
    "typ host generation 0"
#define REFLEXIVE_CANDIDATE                                                                      \
    "candidate:3177052020 1 udp 1677729535 198.51.100.17 52379 typ srflx raddr 0.0.0.0 rport 0 " \
    "generation 0"
#define COST " network-cost 999"
#define SDP(candidates, role)                                                                   \
    "v=0" EOL "o=- 1562310531671803787 2 IN IP4 127.0.0.1" EOL "s=-" EOL "t=0 0" EOL            \
    "a=group:BUNDLE 0" EOL "a=extmap-allow-mixed" EOL "a=msid-semantic: WMS" EOL                \
    "m=application 9 UDP/DTLS/SCTP webrtc-datachannel" EOL "c=IN IP4 0.0.0.0" EOL candidates    \
    "a=ice-ufrag:eWKn" EOL "a=ice-pwd:3juzzCQBVKRtpN4dsnkrJqem" EOL "a=ice-options:trickle" EOL \
    "a=fingerprint:sha-256 35:88:B0:57:28:CE:66:C5:CF:54:7A:FC:C6:66:7C:79:"                    \
    "8D:00:E4:13:A9:D6:DA:B4:BF:61:C8:1B:D5:E2:A0:1A" EOL "a=setup:" role EOL "a=mid:0" EOL     \
    "a=sctp-port:5000" EOL "a=max-message-size:262144" EOL
#define HOST_LINE          "a=" HOST_CANDIDATE COST EOL
#define OFFER(candidates)  "{\"type\":\"offer\",\"sdp\":\"" SDP(candidates, "actpass") "\"}"
#define ANSWER(candidates) "{\"type\":\"answer\",\"sdp\":\"" SDP(candidates, "active") "\"}"
#define CANDIDATE_FIELD(text)                                                        \
    "\"candidate\":{\"candidate\":\"" text " ufrag eWKn" COST "\",\"sdpMid\":\"0\"," \
    "\"sdpMLineIndex\":0,\"usernameFragment\":\"eWKn\"}"
#define AUDIT "\"audit\":true"

static void send_peerjs(struct page *page, struct signal signal, const char *type,
                        const char *fields)
{
    websocket_send(
        page,
        "{\"type\":\"%s\",\"payload\":{%s,\"type\":\"data\",\"connectionId\":\"dc_%011u\"},"
        "\"dst\":\"" PEER_ID "\"}",
        type, fields, signal.session, PEER_ID_OF(signal.other_page));
    totals.signals++;
}

static void send_as_peerjs(struct page *page, struct signal signal)
{
    if (signal.kind == SIGNAL_AUDIT)
        send_peerjs(page, signal, "CANDIDATE", AUDIT);
    else if (signal.kind == SIGNAL_OFFER)
        send_peerjs(page, signal, "OFFER",
                    "\"sdp\":" OFFER("") ",\"label\":\"dc_0123456789a\",\"reliable\":false,"
                                         "\"serialization\":\"binary\"");
    else if (signal.kind == SIGNAL_ANSWER)
        send_peerjs(page, signal, "ANSWER", "\"sdp\":" ANSWER(""));
    if (signal.kind == SIGNAL_OFFER || signal.kind == SIGNAL_ANSWER) {
        send_peerjs(page, signal, "CANDIDATE", CANDIDATE_FIELD(HOST_CANDIDATE));
        send_peerjs(page, signal, "CANDIDATE", CANDIDATE_FIELD(REFLEXIVE_CANDIDATE));
    }
}

unsigned signal_send(struct page *page, struct signal signal)
{
    static const char *const fields[] = {
        [SIGNAL_OFFER] =
            ("\"description\":" OFFER(HOST_LINE) ",\"round\":1,\"relays\":\"none\"" ANNOUNCEMENT),
        [SIGNAL_ANSWER] = ("\"description\":" ANSWER(HOST_LINE) ",\"round\":1" ANNOUNCEMENT),
        [SIGNAL_CANDIDATE] = (CANDIDATE_FIELD(REFLEXIVE_CANDIDATE)),
        [SIGNAL_AUDIT] = AUDIT,
        [SIGNAL_CANCEL] = "\"end\":\"closed\"",
        [SIGNAL_END] = "\"end\":\"unknown session\"",
    };
    unsigned id = ++page->websocket.last_id;
    if (settings.is_peerjs) {
        send_as_peerjs(page, signal);
        return id;
    }
    websocket_send(page,
                   "{\"type\":\"send\",\"id\":\"%u\",\"to\":\"" PEER_ID "\","
                   "\"data\":{\"rtc\":{\"session\":\"%010u\",%s}}}",
                   id, PEER_ID_OF(signal.other_page), signal.session, fields[signal.kind]);
    totals.signals++;
    return id;
}

struct signal signal_parse(const char *message)
{
    const char *sender = text_after(message, settings.is_peerjs ? "\"src\":\"" : "\"from\":\"");
    const char *session =
        text_after(message, settings.is_peerjs ? "\"connectionId\":\"dc_" : "\"session\":\"");
    struct signal signal = {SIGNAL_OTHER, page_number_in(sender),
                            (unsigned)strtoul(session, NULL, 10)};
    if (!signal.other_page)
        return signal;
    if (strstr(message, "\"type\":\"offer\""))
        signal.kind = SIGNAL_OFFER;
    else if (strstr(message, "\"type\":\"answer\""))
        signal.kind = SIGNAL_ANSWER;
    else if (strstr(message, AUDIT))
        signal.kind = SIGNAL_AUDIT;
    else if (strstr(message, "\"end\":"))
        signal.kind = SIGNAL_END;
    return signal;
}

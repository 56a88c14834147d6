// SPDX-License-Identifier: Apache-2.0
/* routes.h - handlers for PeerJS, y-webrtc, Trystero and WebTorrent clients */
#pragma once

struct api;
struct api_call;

void api_peerjs(struct api *, const struct api_call *);
void api_peerjs_id(struct api *, const struct api_call *);
void api_peerjs_peers(struct api *, const struct api_call *);

void api_y_webrtc(struct api *, const struct api_call *);
void api_trystero(struct api *, const struct api_call *);

void api_tracker(struct api *, const struct api_call *);

# SPDX-License-Identifier: Apache-2.0
openapi: 3.0.3
info:
  title: Aurora
  version: 2.0.0
  description: >-
    Aurora lets browsers and programs find each other, and connect directly.
    Every node serves this API from its own copy of the registry;
    docs/develop/http.md is the guide. Every route is also available under the prefixes /dev, /staging and /prod,
    which --http-prefix can change. `x-right` is the permission that an access token needs on a node that runs with
    --access; without it, the node returns 401 or 403. Clients that exceed a rate limit get 429. The routes of
    an add-on that is turned off, for example with --jobs off, return 404.
  license: {name: Apache-2.0, url: https://www.apache.org/licenses/LICENSE-2.0}
servers:
  - url: http://{host}:{port}{prefix}
    variables:
      host: {default: 127.0.0.1}
      port: {default: "4780"}
      prefix: {default: "", enum: ["", /dev, /staging, /prod]}
# The access token is optional, because only nodes that run with --access require it.
security: [{accessToken: []}, {}]
tags:
  - {name: core, description: "These routes stay backward compatible, and ignore unknown query parameters."}
  - {name: v1, description: These routes reject unknown query parameters with 400.}
  - {name: urls, description:
      "The reverse proxy. These routes accept any method, headers and body, although only GET is listed."}
  - {name: signalling, description: "Signalling for PeerJS, y-webrtc, Trystero and WebTorrent clients"}
  - {name: consul, description: "A read-only part of Consul's API. These routes ignore unknown query parameters."}
  - {name: operation}

paths:
  /register:
    post:
      operationId: register
      tags: [core]
      summary: Register or update a peer
      x-right: register
      parameters: [{$ref: "#/components/parameters/Wait"}]
      requestBody: {$ref: "#/components/requestBodies/Registration"}
      responses:
        "200":
          description: The peer is registered
          headers:
            X-Aurora-Confirmed: {$ref: "#/components/headers/Confirmed"}
            X-Aurora-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}
            X-Aurora-Warning: {description: Reports a likely mistake or earlier maintenance, schema: {type: string}}
            X-Aurora-View: {$ref: "#/components/headers/View"}
            X-Aurora-Converged: {$ref: "#/components/headers/Converged"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Registered"}}}
        "400": {$ref: "#/components/responses/Malformed"}
        "401": {$ref: "#/components/responses/TokenNeeded"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "409": {$ref: "#/components/responses/OldVersion"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/WrongType"}
        "429": {$ref: "#/components/responses/Quota"}
        "503": {$ref: "#/components/responses/NotNow"}
        "504": {$ref: "#/components/responses/NoReply"}
  /heartbeat:
    post:
      operationId: heartbeat
      tags: [core]
      summary: Renew a peer's lease
      x-right: register
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/HeartbeatRequest"}}}
      responses:
        "200":
          description: The home node has renewed the lease
          headers:
            X-Aurora-Warning: {description: Names the listed address of a revived peer, schema: {type: string}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Heartbeat"}}}
        "400": {$ref: "#/components/responses/Malformed"}
        "404": {$ref: "#/components/responses/UnknownPeer"}
        "503": {$ref: "#/components/responses/NotNow"}
        "504": {$ref: "#/components/responses/NoReply"}
  /discover:
    get:
      operationId: discover
      tags: [core]
      summary: List the matching peers that should get traffic, sorted by ID
      description: >-
        Omits peers in maintenance, replaced peers, and failing peers whose own service has a working one. With
        `health` or `with_health=true`, it omits none of them.
      x-right: read
      parameters:
        - {$ref: "#/components/parameters/Archetype"}
        - {$ref: "#/components/parameters/Meta"}
        - {$ref: "#/components/parameters/Exclude"}
        - {$ref: "#/components/parameters/Health"}
        - {$ref: "#/components/parameters/MinReputation"}
        - {$ref: "#/components/parameters/Serving"}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 100000, default: 10000}, description:
            "The maximum number of peers: 10,000 by default, and up to 100,000"}
        - {$ref: "#/components/parameters/Sample"}
        - name: choose
          in: query
          description: >-
            If `true`, returns one of the peers that should get traffic, at random by weight. It implies `serving=true`,
            and cannot be combined with `sample`.
          schema: {type: boolean, default: false}
        - name: reputation
          in: query
          description: If `true`, adds each peer's reputation as `reputation_hint`
          schema: {type: boolean, default: false}
        - name: with_health
          in: query
          description: >-
            If `true`, also lists peers that should get no traffic, and adds each peer's `status`, `health` and related
            fields, and its `weight` if it has one
          schema: {type: boolean, default: false}
        - {$ref: "#/components/parameters/IfNoneMatch"}
      responses:
        "200":
          description: The matching peers
          headers:
            X-Aurora-View: {$ref: "#/components/headers/View"}
            X-Aurora-Converged: {$ref: "#/components/headers/Converged"}
            X-Aurora-Truncated: {$ref: "#/components/headers/Truncated"}
            ETag: {$ref: "#/components/headers/ETag"}
          content: {application/json: {schema: {$ref: "#/components/schemas/PeerList"}}}
        "304": {description: The list has not changed}
        "400": {$ref: "#/components/responses/Malformed"}
        "503": {$ref: "#/components/responses/NotNow"}
  /health:
    get:
      operationId: getHealth
      tags: [core]
      summary: Check that the node is running
      parameters:
        - name: relay
          in: query
          description: Returns 503 while a TURN server with this address is unhealthy
          schema: {type: string}
      responses:
        "200":
          description: The node is running
          content: {application/json: {schema: {$ref: "#/components/schemas/NodeHealth"}}}
        "503":
          description: The TURN server that `relay` names is unhealthy
          content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
  /ready:
    get:
      operationId: getReadiness
      tags: [v1]
      summary: Check that the node is ready for traffic
      parameters:
        - name: allow_isolated
          in: query
          description: Also returns 200 while the node is isolated from the cluster, or is catching up afterwards
          schema: {type: boolean, default: false}
      responses:
        "200": {description:
            "The node is ready", content: {application/json: {schema: {$ref: "#/components/schemas/Ready"}}}}
        "503":
          description: The node is not ready; `reason` gives the cause
          content: {application/json: {schema: {$ref: "#/components/schemas/Ready"}}}
  /v1/peers:
    get:
      operationId: listPeers
      tags: [v1]
      summary: List full peer records
      x-right: read
      parameters:
        - {$ref: "#/components/parameters/Archetype"}
        - {$ref: "#/components/parameters/Meta"}
        - {$ref: "#/components/parameters/Exclude"}
        - {$ref: "#/components/parameters/Health"}
        - {$ref: "#/components/parameters/MinReputation"}
        - {$ref: "#/components/parameters/Serving"}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 10000, default: 10000}, description:
            "The number of peers on a page: 10,000 by default, which is also the maximum"}
        - {$ref: "#/components/parameters/Sample"}
        - name: sort
          in: query
          description: Sorts by `peer_id` (the default), `registered_at` or `-registered_at`
          schema: {type: string, enum: [peer_id, registered_at, -registered_at], default: peer_id}
        - name: contains
          in: query
          description: >-
            A case-insensitive substring of the peer's ID, address, archetypes, description or metadata. Up to eight
            can be given, and all must match.
          schema: {type: array, maxItems: 8, items: {type: string}}
        - name: address
          in: query
          description: The address or host name that the peers have registered, without a port. Case is ignored.
          schema: {type: string}
        - name: port
          in: query
          description: The port that the peers have registered
          schema: {type: integer, minimum: 1, maximum: 65535}
        - name: home
          in: query
          description: The name of the peers' home node
          schema: {type: string}
        - name: hidden
          in: query
          description: Returns only the peers that visitors do not see, or only the others
          schema: {type: boolean}
        - name: status
          in: query
          description: Returns only peers with this status, `live` or `orphaned`
          schema: {type: string, enum: [live, orphaned]}
        - name: cursor
          in: query
          description: >-
            Returns the next page. Pass the `cursor` of the previous response, which is `null` on the last page. Keep
            the other parameters unchanged.
          schema: {type: string}
        - {$ref: "#/components/parameters/IfNoneMatch"}
      responses:
        "200":
          description: A page of records
          headers:
            X-Aurora-View: {$ref: "#/components/headers/View"}
            X-Aurora-Converged: {$ref: "#/components/headers/Converged"}
            X-Aurora-Truncated: {$ref: "#/components/headers/Truncated"}
            ETag: {$ref: "#/components/headers/ETag"}
          content: {application/json: {schema: {$ref: "#/components/schemas/RecordPage"}}}
        "304": {description: The list has not changed}
        "400": {$ref: "#/components/responses/Malformed"}
        "503": {$ref: "#/components/responses/NotNow"}
    post:
      operationId: registerPeer
      tags: [v1]
      summary: Register a peer with a protected lease
      x-right: register
      parameters: [{$ref: "#/components/parameters/Wait"}]
      description: Updating a protected peer requires its lease token, which stays the same.
      security: &tokens [{accessToken: [], leaseToken: []}, {accessToken: []}, {leaseToken: []}, {}]
      requestBody: {$ref: "#/components/requestBodies/Registration"}
      responses:
        "200":
          description: The peer is registered
          headers:
            X-Aurora-Confirmed: {$ref: "#/components/headers/Confirmed"}
            X-Aurora-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Lease"}}}
        "400": {$ref: "#/components/responses/Malformed"}
        "401": {$ref: "#/components/responses/TokenNeeded"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "409": {$ref: "#/components/responses/OldVersion"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/WrongType"}
        "429": {$ref: "#/components/responses/Quota"}
        "503": {$ref: "#/components/responses/NotNow"}
        "504": {$ref: "#/components/responses/NoReply"}
  "/v1/peers/{id}":
    parameters: [{$ref: "#/components/parameters/Id"}]
    get:
      operationId: getPeer
      tags: [v1]
      summary: Get a peer's record, including its signed statement
      x-right: read
      responses:
        "200":
          description: The peer's record
          content: {application/json: {schema: {$ref: "#/components/schemas/SignedRecord"}}}
        "400": {$ref: "#/components/responses/Malformed"}
        "404": {$ref: "#/components/responses/UnknownPeer"}
        "503": {$ref: "#/components/responses/NotNow"}
    delete:
      operationId: deregisterPeer
      tags: [v1]
      summary: Deregister a peer
      x-right: register
      description: >-
        An optional JSON body such as `{"exit":"stopped"}` keeps the peer's maintenance and weight for its next start.
        Any other text, of up to 100 bytes, describes a failure, which can be an outage.
      parameters: [{$ref: "#/components/parameters/Wait"}]
      security: *tokens
      responses:
        "200":
          description: The peer is deregistered
          headers:
            X-Aurora-Confirmed: {$ref: "#/components/headers/Confirmed"}
            X-Aurora-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Deregistered"}}}
        "400": {$ref: "#/components/responses/Malformed"}
        "401": {$ref: "#/components/responses/TokenNeeded"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/UnknownPeer"}
        "503": {$ref: "#/components/responses/NotNow"}
        "504": {$ref: "#/components/responses/NoReply"}
  "/v1/peers/{id}/health":
    parameters:
      - {name: id, in: path, required: true, schema: {$ref: "#/components/schemas/PeerId"}}
    post:
      operationId: reportHealth
      tags: [v1]
      summary: Report a peer as healthy or unhealthy, or change its maintenance or weight
      x-right: register
      security: *tokens
      parameters: [{$ref: "#/components/parameters/Wait"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/HealthReport"}}}}
      responses:
        "200":
          description: The updated record
          headers:
            X-Aurora-Confirmed: {$ref: "#/components/headers/Confirmed"}
            X-Aurora-Unconfirmed: {$ref: "#/components/headers/Unconfirmed"}
          content: {application/json: {schema: {$ref: "#/components/schemas/UpdatedRecord"}}}
        "400": {$ref: "#/components/responses/Malformed"}
        "401": {$ref: "#/components/responses/TokenNeeded"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/UnknownPeer"}
        "503": {$ref: "#/components/responses/NotNow"}
  "/v1/peers/{id}/heartbeat":
    parameters: [{$ref: "#/components/parameters/Id"}]
    post:
      operationId: renewLease
      tags: [v1]
      summary: Renew a protected lease
      x-right: register
      security: *tokens
      responses:
        "200": {description:
            "The lease is renewed", content: {application/json: {schema: {$ref: "#/components/schemas/Heartbeat"}}}}
        "400": {$ref: "#/components/responses/Malformed"}
        "401": {$ref: "#/components/responses/TokenNeeded"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/UnknownPeer"}
        "503": {$ref: "#/components/responses/NotNow"}
        "504": {$ref: "#/components/responses/NoReply"}
  /v1/watch:
    get:
      operationId: watchPeers
      tags: [v1]
      summary: Stream changes to the registry
      x-right: read
      description: >-
        A stream of Server-Sent Events. It starts with `snapshot` pages, the last of which has "more":false and an
        ID, or with a single `resumed` event if Last-Event-ID was accepted. Changes follow as `up`, `update` and
        `down`. `home` reports that a home node has failed or recovered, and `dropped` is sent before a slow reader
        is disconnected. Each event's data is one line of JSON; see the Watch schemas. A keep-alive comment is sent
        at least every 15 seconds.
      parameters:
        - {$ref: "#/components/parameters/Archetype"}
        - {$ref: "#/components/parameters/Meta"}
        - {$ref: "#/components/parameters/Exclude"}
        - {$ref: "#/components/parameters/Health"}
        - {$ref: "#/components/parameters/MinReputation"}
        - {$ref: "#/components/parameters/Serving"}
        - name: Last-Event-ID
          in: header
          description: The ID of the last event received; the stream resumes after it
          schema: {type: string}
        - name: last_event_id
          in: query
          description: An alternative to the Last-Event-ID header, which takes precedence
          schema: {type: string}
      responses:
        "200":
          description: The event stream, which continues until the connection closes
          headers:
            X-Aurora-View: {$ref: "#/components/headers/View"}
            X-Aurora-Converged: {$ref: "#/components/headers/Converged"}
          content:
            text/event-stream:
              schema: {$ref: "#/components/schemas/WatchEvent"}
        "400": {$ref: "#/components/responses/Malformed"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "503": {$ref: "#/components/responses/NotNow"}
  /v1/ice:
    get:
      operationId: listIceServers
      tags: [v1]
      summary: List STUN and TURN servers for an RTCPeerConnection
      description: >-
        The servers are the peers with the archetypes `stun` and `turn`. A `turn` peer that also has the archetype
        `turn-tls` gets a `turns:` URL. Servers in maintenance are omitted, and so are unhealthy ones while a healthy
        one of the same kind and port remains. Another node's unhealthy TURN server is always omitted. Instead of
        `read`, the token may have `rooms`, or `public` and any `send` permission.
      x-right: read
      responses:
        "200":
          description: The servers, starting with this node's own STUN server. Each response has new credentials.
          headers:
            X-Aurora-Warning: {description: A public client got only private STUN addresses, schema: {type: string}}
          content: {application/json: {schema: {$ref: "#/components/schemas/IceServerList"}}}
        "503": {$ref: "#/components/responses/NotNow"}
  /v1/connect:
    get:
      operationId: openWebSocket
      tags: [v1]
      summary: Open a WebSocket for registration, watches, messages and jobs
      description: >-
        Messages are JSON objects with a `type`, as described in docs/reference/websocket.md.
        The peer stays registered while
        the client responds to pings.
      parameters:
        - {name: Upgrade, in: header, required: true, schema: {type: string, enum: [websocket]}}
        - {name: Sec-WebSocket-Version, in: header, required: true, schema: {type: string, enum: ["13"]}}
        - {name: Sec-WebSocket-Key, in: header, required: true, schema: {type: string}}
        - name: refused
          in: query
          description: The service whose registration was refused before. The node logs it if it refuses again.
          schema: {type: string}
      responses:
        "101": {description: The connection has been upgraded to a WebSocket}
        "400": {$ref: "#/components/responses/Malformed"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "426": {description: The request was not a WebSocket version 13 upgrade}
        "503": {$ref: "#/components/responses/NotNow"}
  /v1/ask:
    post:
      operationId: ask
      tags: [v1]
      summary: Submit a job to an idle worker and return its answer
      x-right: send
      security: *tokens
      parameters:
        - {$ref: "#/components/parameters/Archetype"}
        - {$ref: "#/components/parameters/Meta"}
        - {$ref: "#/components/parameters/Exclude"}
        - {$ref: "#/components/parameters/Health"}
        - {$ref: "#/components/parameters/MinReputation"}
        - {name: key, in: query, description:
            "Jobs with the same key go to the same worker for as long as it is registered", schema: {type: string}}
        - {name: to, in: query, description:
            "Sends the job to every matching worker. Each answer is a line of JSON, and the last line is a count.",
            schema: {type: string, enum: [all]}}
        - &from {name: from, in: query, description:
            "The caller's name, which is passed to the worker. The name of a protected peer requires its lease
            token.", schema: {type: string, maxLength: 128}}
        - &wait {name: wait, in: query, description: Waits for a matching worker to register, schema: {type: boolean}}
        - &repeat {name: repeat, in: query, description:
            "Retries the job on another worker if the first one is lost", schema: {type: boolean}}
        - &timeout {name: timeout, in: query, description:
            "The total time limit in seconds. By default, a job waits up to 30 seconds for a worker, and can then
            run for any length of time.", schema: {type: integer, minimum: 1, maximum: 86400}}
      requestBody: &job
        description: Any content of up to 1 MiB, which the worker receives unchanged
        content:
          application/json: {schema: {}}
          "*/*": {schema: {type: string, format: binary}}
      responses: &answered
        "200":
          description: The worker's answer, with the content type and status that the worker set
          headers:
            Aurora-Peer: {description: "The worker's ID, percent-encoded", schema: {type: string}}
            X-Worker-Warning: {description: "For example, that the answer may be incomplete", schema: {type: string}}
          content: {"*/*": {}}
        "400": {$ref: "#/components/responses/Malformed"}
        "403": {description: The name in `from` belongs to another client's peer}
        "404": {description: No matching peer accepts jobs (outcome `nobody`)}
        "413": {$ref: "#/components/responses/TooLarge"}
        "429": {description: This client has too many jobs in progress}
        "503": {description:
            "All matching workers were busy and the job did not start (outcome `busy`), or the client has too many
            unread answers (outcome `lost`)"}
        "504": {description: "The worker disconnected or timed out, and the job may have run (outcome `lost`)"}
        default:
          description: The worker reported an error (outcome `failed`), with status 500 or one of its own
          content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
  /v1/peers/{id}/ask:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
    post:
      operationId: askPeer
      tags: [v1]
      summary: Submit a job to a specific worker and return its answer
      x-right: send
      security: *tokens
      parameters: [*from, *wait, *repeat, *timeout]
      requestBody: *job
      responses: *answered
  /at/{archetype}/{path}:
    parameters:
      - {name: archetype, in: path, required: true, schema: {type: string}}
      - &path {name: path, in: path, required: true, description:
          "The path on the upstream server. It can be empty or contain slashes.", schema: {type: string}}
    get:
      operationId: proxyToArchetype
      tags: [urls]
      summary: Forward a request of any method to an idle worker with this archetype
      x-right: send
      responses: &passed
        default:
          description: The upstream server's response, streamed as it arrives
          headers:
            Aurora-Peer: {description: "The worker's ID, percent-encoded", schema: {type: string}}
          content: {"*/*": {}}
        "403": {description: Cross-origin requests are rejected unless --cors-origin allows the origin}
        "404": {description: No matching peer accepts jobs (outcome `nobody`)}
        "405": {description: "The worker runs jobs instead of an HTTP server, and accepts only POST"}
        "431": {description: The request has more than 100 headers}
        "502": {description: The worker cannot reach its upstream server (outcome `failed`)}
        "504": {description: "The worker disconnected, and the request may have been processed (outcome `lost`)"}
  /to/{id}/{path}:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
      - *path
    get:
      operationId: proxyToPeer
      tags: [urls]
      summary: Forward a request of any method to a specific worker
      x-right: send
      responses: *passed
  /v1/peers/{id}/messages:
    parameters:
      - {name: id, in: path, required: true, description: The recipient, schema: {type: string, maxLength: 128}}
    post:
      operationId: sendMessage
      tags: [v1]
      summary: Queue a message for a peer
      x-right: send
      security: *tokens
      parameters:
        - {name: from, in: query, description:
            "The sender's name (default: anonymous)", schema: {type: string, maxLength: 128}}
        - {name: Idempotency-Key, in: header, description:
            "A repeated request with the same sender, recipient and key returns the original message's ID and state
            instead of queuing a new message", schema: {type: string, minLength: 1, maxLength: 128}}
      requestBody:
        required: true
        content:
          application/json: {schema: {}}
          text/plain: {schema: {type: string}}
      responses:
        "200": {description: The message is in the recipient's mailbox, content: {application/json: {schema: {$ref: "#/components/schemas/Receipt"}}}}
        "202": {description:
            "The peer is offline, and the message is queued for up to 7 days",
            content: {application/json: {schema: {$ref: "#/components/schemas/Receipt"}}}}
        "400": {$ref: "#/components/responses/Malformed"}
        "404": {$ref: "#/components/responses/UnknownPeer"}
        "410": {description:
            "The message with this idempotency key was deleted or has failed. The response also has `error`.",
            content: {application/json: {schema: {$ref: "#/components/schemas/Receipt"}}}}
        "413": {$ref: "#/components/responses/TooLarge"}
        "429": {$ref: "#/components/responses/Quota"}
        "503": {$ref: "#/components/responses/NotNow"}
    get:
      operationId: readMessages
      tags: [v1]
      summary: Read a peer's queued messages
      description: Without `peek`, the returned messages are acknowledged once the response has reached the client. HEAD acknowledges nothing. The request renews a registered peer, and lists any other for 5 minutes.
      x-right: register
      security: *tokens
      parameters:
        - {name: wait, in: query, description:
            "The number of seconds to wait if the mailbox is empty",
            schema: {type: integer, minimum: 0, maximum: 60, default: 0}}
        - &had {name: had, in: query, description:
            "Comma-separated IDs of messages to acknowledge first", schema: {type: string}}
        - {name: peek, in: query, description: Returns unacknowledged messages without acknowledging them, schema: {type: boolean, default: false}}
        - {name: limit, in: query, description:
            "The maximum number of messages to return", schema: {type: integer, format: int32, minimum: 1}}
        - {name: recent, in: query, description:
            "Returns the messages that were most recently acknowledged on this node, without waiting",
            schema: {type: boolean, default: false}}
      responses:
        "200":
          description: The oldest unacknowledged messages, up to about 1.3 MiB
          content: {application/json: {schema: {$ref: "#/components/schemas/MessageList"}}}
        "400": {$ref: "#/components/responses/Malformed"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "503": {$ref: "#/components/responses/NotNow"}
    delete:
      operationId: deleteMessages
      tags: [v1]
      summary: Delete the messages that this node has queued for a peer
      description: Copies on other nodes are also deleted. Messages that exist only on other nodes are not affected.
      x-right: admin
      security: [{accessToken: []}]
      responses:
        "200": {description:
            "The number of messages deleted",
            content: {application/json: {schema: {$ref: "#/components/schemas/DeletedMessages"}}}}
        "401": {$ref: "#/components/responses/TokenNeeded"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "503": {$ref: "#/components/responses/NotNow"}
  /v1/peers/{id}/messages/ack:
    parameters:
      - {name: id, in: path, required: true, description: The recipient, schema: {type: string, maxLength: 128}}
    post:
      operationId: acknowledgeMessages
      tags: [v1]
      summary: Acknowledge messages so that they are not delivered again
      description: Unknown IDs and repeated acknowledgements are ignored.
      x-right: register
      security: *tokens
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/Acknowledgement"}}
      responses:
        "204": {description: The messages are acknowledged}
        "400": {$ref: "#/components/responses/Malformed"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "503": {$ref: "#/components/responses/NotNow"}
  /v1/peers/{id}/messages/reject:
    parameters:
      - {name: id, in: path, required: true, description: The recipient, schema: {type: string, maxLength: 128}}
    post:
      operationId: rejectMessages
      tags: [v1]
      summary: Reject messages so that they are delivered again after a delay
      description: A message is retried until it is acknowledged or expires. Finished and delayed messages are ignored.
      x-right: register
      security: *tokens
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Rejection"}}}
      responses:
        "204": {description: The messages are rejected}
        "400": {$ref: "#/components/responses/Malformed"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "503": {$ref: "#/components/responses/NotNow"}
  /v1/messages/{id}:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
    get:
      operationId: getMessage
      tags: [v1]
      summary: Get the state of a message that was sent through this node
      x-right: send
      responses:
        "200": {description:
            "The message's state", content: {application/json: {schema: {$ref: "#/components/schemas/Receipt"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
    delete:
      operationId: deleteMessage
      tags: [v1]
      summary: Delete a queued message
      description: Copies on other nodes are also deleted. A message that is no longer queued keeps its state.
      x-right: admin
      security: [{accessToken: []}]
      responses:
        "200": {description:
            "The number of messages deleted",
            content: {application/json: {schema: {$ref: "#/components/schemas/DeletedMessages"}}}}
        "401": {$ref: "#/components/responses/TokenNeeded"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "503": {$ref: "#/components/responses/NotNow"}
  /v1/groups/{name}:
    parameters:
      - {name: name, in: path, required: true, schema: {type: string, maxLength: 128}}
    get:
      operationId: subscribeToGroup
      tags: [v1]
      summary: Subscribe to a group
      x-right: read
      description: >-
        A stream of unnamed Server-Sent Events. Each event's data is one line of JSON whose `type` is `joined`,
        `message` (with `group`, `from` and `data`) or `missed` (with `group` and `count`).
      responses:
        "200": {description:
            "The event stream, which continues until the connection closes",
            content: {text/event-stream: {schema: {type: string}}}}
        "400": {$ref: "#/components/responses/Malformed"}
        "503": {$ref: "#/components/responses/NotNow"}
    post:
      operationId: publishToGroup
      tags: [v1]
      summary: Publish a message of up to 1 MiB to a group
      x-right: send
      requestBody:
        required: true
        content:
          application/json: {schema: {}}
          text/plain: {schema: {type: string}}
      responses:
        "200":
          description: The message has reached every node that has subscribers
          content: {application/json: {schema: {$ref: "#/components/schemas/Published"}}}
        "400": {$ref: "#/components/responses/Malformed"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "503": {$ref: "#/components/responses/NotNow"}
  "/v1/peers/{id}/card":
    parameters: [{$ref: "#/components/parameters/Id"}]
    get:
      operationId: getAgentCard
      tags: [v1]
      summary: Get a peer's A2A 1.0 agent card
      x-right: read
      responses:
        "200": {description: The agent card, content: {application/json: {schema: {type: object}}}}
        "404": {$ref: "#/components/responses/UnknownPeer"}
        "503": {$ref: "#/components/responses/NotNow"}
  /.well-known/ard.json:
    get:
      operationId: getArdCatalogue
      tags: [v1]
      summary: List the first 200 peers in Agentic Resource Discovery format
      x-right: read
      responses: &catalogue
        "200":
          description: The catalogue, whose first entry describes the search endpoint
          content: {application/json: {schema: {$ref: "#/components/schemas/Catalogue"}}}
        "503": {$ref: "#/components/responses/NotNow"}
  /.well-known/ai-catalog.json:
    get:
      operationId: getAiCatalogue
      tags: [v1]
      summary: Get the same catalogue as /.well-known/ard.json
      x-right: read
      responses: *catalogue
  /search:
    post:
      operationId: searchPeers
      tags: [v1]
      summary: Search for peers with a plain-language query
      x-right: read
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/SearchRequest"}}}
      responses:
        "200":
          description: The results, with the best match first
          content: {application/json: {schema: {$ref: "#/components/schemas/SearchResults"}}}
        "400": {$ref: "#/components/responses/Malformed"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "503": {$ref: "#/components/responses/NotNow"}
  /mcp:
    parameters:
      - &paged {name: paged, in: query, schema: {type: boolean},
                description: Whether to split long results into pages. By default only coding agents get pages.}
    post:
      operationId: callMcp
      tags: [v1]
      summary: Call the Model Context Protocol server
      description: Accepts one JSON-RPC message. `ask` and `read_messages` may respond with an event stream.
      x-right: read
      requestBody: {required: true, content: {application/json: {schema: {type: object}}}}
      responses: &mcp
        "200": {description:
            "The JSON-RPC response",
            content: {application/json: {schema: {type: object}}, text/event-stream: {schema: {type: string}}}}
        "202": {description: The notification was accepted}
        "400":
          description: The request is malformed. `error` is a JSON-RPC error object, or a string.
          content: {application/json: {schema: {type: object, required: [error], properties: {error: {}}}}}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {description: The method does not exist}
        "503": {$ref: "#/components/responses/NotNow"}
  /mcp/{name}:
    parameters:
      - {name: name, in: path, required: true, description: The agent's peer ID, schema: {type: string, maxLength: 128}}
      - *had
      - *paged
    post:
      operationId: callMcpAsAgent
      tags: [v1]
      summary: Call the Model Context Protocol server as a named agent
      x-right: read
      security: *tokens
      requestBody: {required: true, content: {application/json: {schema: {type: object}}}}
      responses: *mcp
  /peerjs:
    get:
      operationId: openPeerjs
      tags: [signalling]
      summary: Open a PeerJS signalling connection
      description: Any unused path that ends with /peerjs also works, if its query starts with `key=`.
      parameters:
        - {name: key, in: query, required: true, schema: {type: string}}
        - {name: id, in: query, required: true, schema: {type: string}}
        - {name: token, in: query, required: true, schema: {type: string}}
      responses: &signalling
        "101": {description: The connection has been upgraded to a WebSocket}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {description: The node runs with --signalling off}
        "426": {description: The request was not a WebSocket version 13 upgrade}
        "429": {description: The client has reached a rate limit or a visitor's quota}
        "503": {$ref: "#/components/responses/NotNow"}
  /peerjs/id:
    get:
      operationId: createPeerjsId
      tags: [signalling]
      summary: Generate an ID for a PeerJS client
      description: Any unused path that ends with /id also works, if its query starts with `ts=`.
      responses: {"200": {description: A UUID, content: {text/plain: {schema: {type: string}}}}}
  /peerjs/peers:
    get:
      operationId: listPeerjsPeers
      tags: [signalling]
      summary: Reject a PeerJS client's request to list peers
      x-right: read
      responses: {"401": {description: Listing PeerJS IDs is not supported}}
  /y-webrtc:
    get:
      operationId: openYWebrtc
      tags: [signalling]
      summary: Open a y-webrtc signalling connection
      responses: *signalling
  /tracker:
    get:
      operationId: openTracker
      tags: [signalling]
      summary: Open a WebTorrent tracker connection
      responses: *signalling
  /trystero:
    get:
      operationId: openTrystero
      tags: [signalling]
      summary: Open a Trystero ws-relay connection
      responses: *signalling
  /v1/members:
    get:
      operationId: listMembers
      tags: [v1]
      summary: List the cluster's nodes, as this node sees them
      x-right: read
      responses:
        "200":
          description: The nodes, sorted by name
          content: {application/json: {schema: {$ref: "#/components/schemas/MemberList"}}}
  "/v1/members/{name}":
    parameters: [{name: name, in: path, required: true, schema: {type: string}, description: The node's name or ID}]
    delete:
      operationId: forgetMember
      tags: [v1]
      summary: Remove a dead or departed node from the cluster
      x-right: admin
      security: [{accessToken: []}]
      responses:
        "200": {$ref: "#/components/responses/Told"}
        "401": {$ref: "#/components/responses/TokenNeeded"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409":
          description: The node is still alive
          content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
        "503": {$ref: "#/components/responses/NotNow"}
  "/v1/members/{name}/report":
    parameters: [{name: name, in: path, required: true, schema: {type: string}, description: The node's name or ID}]
    get:
      operationId: getMemberReport
      tags: [v1]
      summary: Fetch another node's status, members, keys and clock through the cluster
      description: If that node runs with `--access all`, the request needs a token even if this node does not.
      x-right: read
      responses:
        "200":
          description: The node's report
          content: {application/json: {schema: {$ref: "#/components/schemas/MemberReport"}}}
        "401": {$ref: "#/components/responses/TokenNeeded"}
        "404": {$ref: "#/components/responses/NotFound"}
        default:
          description: "502: its report is too large or invalid; 503: it is unreachable; 504: no response within 4 s"
          content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
  /v1/accept:
    post:
      operationId: acceptInvitation
      tags: [v1]
      summary: Exchange an invitation for the cluster's keys
      description: >-
        Used by `aurora accept`. The invitation contains a 16-byte secret, which is never transmitted. Values are in
        base64url; docs/internals/protocol.md defines `hash` and the packet format,
        and both packets use the cluster name
        `invitation`. `question` is the new node's X25519 public key, followed by a packet encrypted with
        hash("invitation-question", secret, public key). That packet contains the new node's hostname, padded with
        zeros to 64 bytes. `answer` is this node's X25519 public key, followed by a packet encrypted with
        hash("invitation-answer", secret, question, this node's public key, the shared X25519 secret). That packet
        contains a line of JSON with `cluster`, `keys`, `seeds` and `access`, and a second line with the new node's
        name, which is its hostname with a number added if the name is taken.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/InvitationRequest"}}}
      responses:
        "200":
          description: The cluster's keys, encrypted for the new node
          content: {application/json: {schema: {$ref: "#/components/schemas/AcceptedInvitation"}}}
        "400": {$ref: "#/components/responses/Malformed"}
        "404":
          description: The invitation does not exist or has expired
          content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
        "410":
          description: The invitation has already been used
          content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
  /install:
    get:
      operationId: getInstallScript
      tags: [v1]
      summary: Download a shell script that installs Aurora and joins this cluster
      description: >-
        Available while an invitation is open. `aurora invite` prints a command that downloads the script and
        verifies its SHA-256 hash. The script contains the hash of /install/programs.
      parameters:
        - name: machine
          in: query
          description: The CPU architecture, x86_64 or aarch64. If that build is unavailable, the node returns its own.
          schema: {type: string}
      responses:
        "200":
          description: The script, which takes an invitation as its argument
          content: {text/plain: {schema: {type: string}}}
        "404":
          description: No invitation is open, or this node was not built with `make static` or `make deb`
          content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
  /install/programs:
    get:
      operationId: getInstallPrograms
      tags: [v1]
      summary: Download the programs that the installation script needs
      parameters:
        - name: machine
          in: query
          description: The CPU architecture, as for /install
          schema: {type: string}
      responses:
        "200":
          description: "`aurora-node` and `aurora`, concatenated"
          content: {application/octet-stream: {schema: {type: string, format: binary}}}
        "404":
          description: The programs are unavailable, as for /install
          content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
  /v1/keys:
    get:
      operationId: listKeys
      tags: [v1]
      summary: List the cluster keys that this node has
      x-right: read
      security: [{accessToken: []}]
      responses:
        "200":
          description: Identifiers of the keys; the keys themselves are never returned
          content: {application/json: {schema: {$ref: "#/components/schemas/KeyList"}}}
        "401": {$ref: "#/components/responses/TokenNeeded"}
  /v1/tokens:
    get:
      operationId: listTokens
      tags: [v1]
      summary: List access tokens
      x-right: admin
      security: [{accessToken: []}]
      responses:
        "200":
          description: Details of the tokens; the tokens themselves are never returned
          content: {application/json: {schema: {$ref: "#/components/schemas/TokenList"}}}
        "401": {$ref: "#/components/responses/TokenNeeded"}
        "403": {$ref: "#/components/responses/Forbidden"}
    post:
      operationId: createToken
      tags: [v1]
      summary: Create an access token
      x-right: admin
      security: [{accessToken: []}]
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/TokenRequest"}}}
      responses:
        "200":
          description: The new token and its details
          content: {application/json: {schema: {$ref: "#/components/schemas/NewToken"}}}
        "400": {$ref: "#/components/responses/Malformed"}
        "401": {$ref: "#/components/responses/TokenNeeded"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "503": {$ref: "#/components/responses/NotNow"}
  "/v1/tokens/{id}":
    parameters: [{name: id, in: path, required: true, schema: {type: string}, description: The token's ID}]
    delete:
      operationId: revokeToken
      tags: [v1]
      summary: Revoke an access token on all nodes
      x-right: admin
      security: [{accessToken: []}]
      responses:
        "200": {$ref: "#/components/responses/Told"}
        "400": {$ref: "#/components/responses/Malformed"}
        "401": {$ref: "#/components/responses/TokenNeeded"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "409":
          description: The token expired more than a week ago
          content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
        "503":
          description: No other member has responded, so the node cannot tell whether the caller's token is revoked
          content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
  /v1/status:
    get:
      operationId: getStatus
      tags: [v1]
      summary: Get this node's status
      x-right: read
      responses:
        "200": {description:
            "The node's status", content: {application/json: {schema: {$ref: "#/components/schemas/Status"}}}}
  /v1/archetypes:
    get:
      operationId: listArchetypes
      tags: [v1]
      summary: Count the peers of each archetype
      x-right: read
      responses:
        "200":
          description: The 1,000 most common archetypes, in descending order
          content: {application/json: {schema: {$ref: "#/components/schemas/ArchetypeList"}}}
  /v1/services:
    get:
      operationId: listServices
      tags: [v1]
      summary: Count the peers of each archetype by health
      x-right: read
      parameters: [{$ref: "#/components/parameters/Known"}]
      responses:
        "200":
          description: >-
            Up to 1,000 services, sorted by status (worst first) and name. If there are more, those with the best
            status are omitted.
          content: {application/json: {schema: {$ref: "#/components/schemas/ServiceList"}}}
        "400": {$ref: "#/components/responses/Malformed"}
        "503": {$ref: "#/components/responses/NotNow"}
  "/v1/services/{name}":
    parameters: [{name: name, in: path, required: true, schema: {type: string}, description: The archetype}]
    get:
      operationId: getService
      tags: [v1]
      summary: Get one service, with its losses
      parameters:
        - {name: details, in: query, schema: {type: boolean, default: false}, description: "Add `machines`, `departures` and `losses_total`"}
      x-right: read
      responses:
        "200":
          description: The service, which may be absent
          content: {application/json: {schema: {$ref: "#/components/schemas/Service"}}}
        "400": {$ref: "#/components/responses/Malformed"}
        "404":
          description: The name has no peers or losses, and is not known
          content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
        "503": {$ref: "#/components/responses/NotNow"}
    put:
      operationId: expectService
      tags: [v1]
      summary: Set how many instances a service should have
      description: On a node without `--key-file`, programs on the same machine need no token.
      x-right: admin
      security: [{accessToken: []}]
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Expectation"}}}
      responses:
        "200": {$ref: "#/components/responses/Told"}
        "400": {$ref: "#/components/responses/Malformed"}
        "401": {$ref: "#/components/responses/TokenNeeded"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "409":
          description: Too many services are known
          content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
        "503": {$ref: "#/components/responses/NotNow"}
    delete:
      operationId: retireService
      tags: [v1]
      summary: Retire a known service on all nodes
      description: On a node without `--key-file`, programs on the same machine need no token.
      x-right: admin
      security: [{accessToken: []}]
      responses:
        "200": {$ref: "#/components/responses/Told"}
        "401": {$ref: "#/components/responses/TokenNeeded"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404":
          description: The service is not known
          content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
        "409":
          description: The service still has a peer
          content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
        "503": {$ref: "#/components/responses/NotNow"}
  /v1/losses:
    post:
      operationId: reportFailedStart
      tags: [v1]
      summary: Report a peer that has failed to start
      description: Registers nothing. Has no effect if the ID is listed, or within 10 seconds of the service's last report.
      x-right: register
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/FailedStart"}}}
      responses:
        "200":
          description: The number of lost peers that the service now has
          content: {application/json: {schema: {$ref: "#/components/schemas/LossCount"}}}
        "400": {$ref: "#/components/responses/Malformed"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "503": {$ref: "#/components/responses/NotNow"}
  /v1/losses/{archetype}:
    delete:
      operationId: clearLosses
      tags: [v1]
      summary: Clear a service's lost peers on all nodes
      x-right: register
      parameters: [{name: archetype, in: path, required: true, schema: {type: string}}]
      responses:
        "200":
          description: The number of lost peers that the service had
          content: {application/json: {schema: {$ref: "#/components/schemas/ClearedLosses"}}}
        "400": {$ref: "#/components/responses/Malformed"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "503": {$ref: "#/components/responses/NotNow"}
  /v1/problems:
    get:
      operationId: listProblems
      tags: [v1]
      summary: List what is wrong, where, and since when
      description: The parameters change only `ok` and the status.
      x-right: read
      parameters:
        - name: for
          in: query
          description: How long a problem must have lasted, in seconds or as a duration such as `15m`
          schema: {type: string, default: 5m}
        - {name: warnings, in: query, description: Count warnings too, schema: {type: boolean, default: false}}
      responses:
        "200":
          description: No critical problem has lasted that long
          content: {application/json: {schema: {$ref: "#/components/schemas/Problems"}}}
        "400": {$ref: "#/components/responses/Malformed"}
        "503":
          description: >-
            A problem has lasted that long, or the node's view is incomplete. An overloaded node sends only `error`.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/ProblemsOrError"}
  /v1/history:
    get:
      operationId: getHistory
      tags: [v1]
      summary: Get this node's statistics for the last day or week
      x-right: read
      parameters:
        - name: seconds
          in: query
          description: "The sample interval: 300 for the last 24 hours, or 3600 for the last week"
          schema: {type: integer, enum: [300, 3600], default: 300}
      responses:
        "200":
          description: The samples, oldest first. The last one is still incomplete.
          content: {application/json: {schema: {$ref: "#/components/schemas/History"}}}
  /v1/usage:
    get:
      operationId: getUsage
      tags: [v1]
      summary: List this node's busiest clients, recent jobs and message queues
      description: >-
        On a node without `--key-file`, programs on the same machine and the node's own web pages need no token.
      x-right: admin
      security: [{accessToken: []}]
      responses:
        "200":
          description: The usage of this node only
          content: {application/json: {schema: {$ref: "#/components/schemas/Usage"}}}
  /v1/jobs:
    get:
      operationId: listJobs
      tags: [v1]
      summary: List the jobs on this node that are waiting for a worker, oldest first
      description: >-
        On a node without `--key-file`, programs on the same machine and the node's own web pages need no token.
      x-right: admin
      security: [{accessToken: []}]
      parameters:
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
        - {name: cursor, in: query, schema: {type: string}, description:
            "The cursor from the previous response, or the job number to continue from"}
      responses:
        "200":
          description: The waiting jobs, without their contents
          content: {application/json: {schema: {$ref: "#/components/schemas/JobPage"}}}
        "400": {$ref: "#/components/responses/Malformed"}
  /v1/events:
    get:
      operationId: listEvents
      tags: [v1]
      summary: List past cluster events, grouped by cause
      x-right: read
      responses:
        "200":
          description: >-
            The events that this node has observed, including those from before its last restart. It keeps 512
            events about nodes and 512 about peers.
          content: {application/json: {schema: {$ref: "#/components/schemas/EventList"}}}
  /v1/prometheus:
    get:
      operationId: listPrometheusTargets
      tags: [v1]
      summary: List peers as Prometheus http_sd targets
      x-right: read
      parameters:
        - {$ref: "#/components/parameters/Archetype"}
        - {$ref: "#/components/parameters/Meta"}
        - {$ref: "#/components/parameters/Exclude"}
        - {$ref: "#/components/parameters/Health"}
        - {$ref: "#/components/parameters/MinReputation"}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 100000, default: 100000}}
        - {$ref: "#/components/parameters/AllowIsolated"}
      responses:
        "200":
          description: The matching peers that have a port
          content:
            application/json:
              schema:
                type: array
                items: {$ref: "#/components/schemas/PrometheusTarget"}
        "503":
          description: This node's copy of the registry is incomplete
          content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
  /v1/catalog/services:
    get:
      operationId: consulListServices
      tags: [consul]
      summary: List all services with their tags
      x-right: read
      parameters: &consulParameters
        - {name: index, in: query, schema: {type: integer, format: int64}, description: Wait for a change since this X-Consul-Index}
        - {name: wait, in: query, schema: {type: string}, description: "How long to wait, such as 30s"}
        - {name: passing, in: query, schema: {type: boolean}}
        - {name: tag, in: query, schema: {type: array, items: {type: string}}}
        - {name: node-meta, in: query, schema: {type: array, items: {type: string}}, description: "zone:NAME"}
        - {name: near, in: query, schema: {type: string}, description: "The node to list first, or _agent"}
        - {name: stale, in: query, schema: {type: string}, description: Accept a list that may be incomplete}
        - {name: dc, in: query, schema: {type: string}, description: The name of the cluster}
      responses:
        "200":
          description: The same format as in Consul
          content:
            application/json:
              schema: {type: object, additionalProperties: {type: array, items: {type: string}}}
        "400": {$ref: "#/components/responses/Malformed"}
        "503": {$ref: "#/components/responses/NotNow"}
  "/v1/catalog/service/{name}":
    parameters: [{name: name, in: path, required: true, schema: {type: string}}]
    get:
      operationId: consulListInstances
      tags: [consul]
      summary: List a service's instances
      x-right: read
      parameters: *consulParameters
      responses:
        "200":
          description: The same format as in Consul
          content:
            application/json:
              schema: {type: array, items: {type: object}}
        "400": {$ref: "#/components/responses/Malformed"}
        "503": {$ref: "#/components/responses/NotNow"}
  "/v1/health/service/{name}":
    parameters: [{name: name, in: path, required: true, schema: {type: string}}]
    get:
      operationId: consulListHealth
      tags: [consul]
      summary: List a service's instances with their checks
      x-right: read
      parameters: *consulParameters
      responses:
        "200":
          description: The same format as in Consul
          content:
            application/json:
              schema: {type: array, items: {type: object}}
        "400": {$ref: "#/components/responses/Malformed"}
        "503": {$ref: "#/components/responses/NotNow"}
  "/v1/health/checks/{name}":
    parameters: [{name: name, in: path, required: true, schema: {type: string}}]
    get:
      operationId: consulListChecks
      tags: [consul]
      summary: List a service's checks
      x-right: read
      parameters: *consulParameters
      responses:
        "200":
          description: The same format as in Consul
          content:
            application/json:
              schema: {type: array, items: {type: object}}
        "400": {$ref: "#/components/responses/Malformed"}
        "503": {$ref: "#/components/responses/NotNow"}
  "/v1/health/state/{state}":
    parameters: [{name: state, in: path, required: true, schema: {type: string}}]
    get:
      operationId: consulListChecksByState
      tags: [consul]
      summary: List the checks that are passing, warning or critical, or any
      x-right: read
      parameters: *consulParameters
      responses:
        "200":
          description: The same format as in Consul
          content:
            application/json:
              schema: {type: array, items: {type: object}}
        "400": {$ref: "#/components/responses/Malformed"}
        "503": {$ref: "#/components/responses/NotNow"}
  /v1/catalog/nodes:
    get:
      operationId: consulListNodes
      tags: [consul]
      summary: List the members as Consul's nodes
      x-right: read
      parameters: *consulParameters
      responses:
        "200":
          description: The same format as in Consul
          content:
            application/json:
              schema: {type: array, items: {type: object}}
        "400": {$ref: "#/components/responses/Malformed"}
        "503": {$ref: "#/components/responses/NotNow"}
  "/v1/catalog/node/{name}":
    parameters: [{name: name, in: path, required: true, schema: {type: string}}]
    get:
      operationId: consulGetNode
      tags: [consul]
      summary: Get a node with its instances, or null
      x-right: read
      parameters: *consulParameters
      responses:
        "200":
          description: The same format as in Consul
          content:
            application/json:
              schema: {type: object, nullable: true}
        "400": {$ref: "#/components/responses/Malformed"}
        "503": {$ref: "#/components/responses/NotNow"}
  "/v1/health/node/{name}":
    parameters: [{name: name, in: path, required: true, schema: {type: string}}]
    get:
      operationId: consulListNodeChecks
      tags: [consul]
      summary: List a node's checks
      x-right: read
      parameters: *consulParameters
      responses:
        "200":
          description: The same format as in Consul
          content:
            application/json:
              schema: {type: array, items: {type: object}}
        "400": {$ref: "#/components/responses/Malformed"}
        "503": {$ref: "#/components/responses/NotNow"}
  /v1/status/leader:
    get:
      operationId: consulGetLeader
      tags: [consul]
      summary: Get this node's gossip address as the leader
      x-right: read
      responses:
        "200":
          description: The same format as in Consul
          content:
            application/json:
              schema: {type: string}
  /v1/status/peers:
    get:
      operationId: consulListPeers
      tags: [consul]
      summary: List the gossip addresses of the live members
      x-right: read
      responses:
        "200":
          description: The same format as in Consul
          content:
            application/json:
              schema: {type: array, items: {type: string}}
  /v1/catalog/datacenters:
    get:
      operationId: consulListDatacenters
      tags: [consul]
      summary: Get the cluster's name as the only data centre
      x-right: read
      responses:
        "200":
          description: The same format as in Consul
          content:
            application/json:
              schema: {type: array, items: {type: string}}
  /v1/agent/self:
    get:
      operationId: consulGetAgent
      tags: [consul]
      summary: Get the names of the cluster and the node
      x-right: read
      responses:
        "200":
          description: The same format as in Consul
          content: {application/json: {schema: {$ref: "#/components/schemas/ConsulAgent"}}}
  /v1/traefik:
    get:
      tags: [v1]
      operationId: getAllTraefikServices
      summary: List all archetypes as services for Traefik's HTTP provider
      x-right: read
      parameters:
        - {$ref: "#/components/parameters/Archetype"}
        - {$ref: "#/components/parameters/Meta"}
        - {$ref: "#/components/parameters/Exclude"}
        - {$ref: "#/components/parameters/Health"}
        - {$ref: "#/components/parameters/MinReputation"}
        - {name: domain, in: query, schema: {type: string}, description: Adds a router for NAME.DOMAIN to each service}
        - {name: known, in: query, schema: {type: boolean, default: true}, description: Keeps empty services}
        - {name: weights, in: query, schema: {type: boolean, default: true}, description: "false for Traefik 2"}
        - {$ref: "#/components/parameters/AllowIsolated"}
      responses:
        "200":
          description: One service for each archetype that is known, or has a matching peer with a port
          content: {application/json: {schema: {$ref: "#/components/schemas/TraefikConfiguration"}}}
        "400": {$ref: "#/components/responses/Malformed"}
        "503": {$ref: "#/components/responses/NotNow"}
  "/v1/traefik/{archetypes}":
    parameters: [{name: archetypes, in: path, required: true, schema: {type: string}, description:
        "A comma-separated list of archetypes"}]
    get:
      operationId: getTraefikServices
      tags: [v1]
      summary: List peers as servers for Traefik's HTTP provider
      x-right: read
      parameters:
        - {$ref: "#/components/parameters/Archetype"}
        - {$ref: "#/components/parameters/Meta"}
        - {$ref: "#/components/parameters/Exclude"}
        - {$ref: "#/components/parameters/Health"}
        - {$ref: "#/components/parameters/MinReputation"}
        - {name: domain, in: query, schema: {type: string}, description: Adds a router for NAME.DOMAIN to each service}
        - {name: known, in: query, schema: {type: boolean, default: true}, description: Keeps empty services}
        - {name: weights, in: query, schema: {type: boolean, default: true}, description: "false for Traefik 2"}
        - {$ref: "#/components/parameters/AllowIsolated"}
      responses:
        "200":
          description: One service for each archetype
          content: {application/json: {schema: {$ref: "#/components/schemas/TraefikConfiguration"}}}
        "400": {$ref: "#/components/responses/Malformed"}
        "503": {$ref: "#/components/responses/NotNow"}
  "/v1/why/{name}":
    get:
      operationId: explain
      tags: [v1]
      summary: List this node's recent events for a peer or node
      x-right: read
      parameters:
        - name: name
          in: path
          required: true
          description: A peer's ID, or a node's name or ID
          schema: {type: string}
      responses:
        "200":
          description: >-
            The events, oldest first. A node keeps its last 4,096 events. It also keeps the first 128 peer removals
            of each hour for at least 32 hours (up to 32 with the same reason and first archetype), and the last
            1,024 other removals.
          content: {application/json: {schema: {$ref: "#/components/schemas/Explanation"}}}
        "404": {$ref: "#/components/responses/NotFound"}
  /metrics:
    get:
      operationId: getMetrics
      tags: [operation]
      summary: Get Prometheus metrics
      x-right: read
      responses: {"200": {description:
          "The metrics, in Prometheus text format 0.0.4", content: {text/plain: {schema: {type: string}}}}}
  /:
    get:
      operationId: getConsole
      tags: [operation]
      summary: Open the web console, or get the same response as /v1 if JSON is requested or --pages is off
      responses:
        "200":
          description: The console, or the node's name, version and routes
          content: {text/html: {schema: {type: string}}, application/json: {schema: {type: object}}}
  /demo:
    get:
      operationId: getDemo
      tags: [operation]
      summary: Open the console's "Try it" view, which registers the browser as a peer
      responses: {"200": {description: The web page, content: {text/html: {schema: {type: string}}}}}
  /sim:
    get:
      operationId: getSimulator
      tags: [operation]
      summary: Open a simulation of 50 nodes, which also works offline once saved
      responses: {"200": {description: The web page, content: {text/html: {schema: {type: string}}}}}
  /v1:
    get:
      operationId: listRoutes
      tags: [operation]
      summary: Get the server's version, hosts and routes
      responses:
        "200":
          description: The name, version, hosts and routes
          content: {application/json: {schema: {$ref: "#/components/schemas/RouteList"}}}

components:
  securitySchemes:
    accessToken:
      type: apiKey
      in: header
      name: X-Api-Key
      description: >-
        A token from `aurora token new`, for nodes that run with --access. It can also be sent as a bearer token or
        in the access_token query parameter. /register, /heartbeat, /discover and /health also accept it in the base
        URL, as in /dev/access_token=TOKEN/register.
    leaseToken:
      type: http
      scheme: bearer
      description: The lease_token that POST /v1/peers returned. Unprotected leases do not need one.

  parameters:
    Known:
      name: known
      in: query
      description: Also list the known services that have no peers
      schema: {type: boolean, default: false}
    AllowIsolated:
      name: allow_isolated
      in: query
      description: Returns a list that may be incomplete, instead of 503, while the node cannot reach its cluster
      schema: {type: boolean, default: false}
    Id:
      name: id
      in: path
      required: true
      description: The peer's ID
      schema: {$ref: "#/components/schemas/PeerId"}
    Archetype:
      name: archetype
      in: query
      description: Returns only peers with this archetype. If it is repeated, a peer must have all of them.
      schema: {type: array, maxItems: 16, items: {type: string}}
      explode: true
    Meta:
      name: meta
      in: query
      description: >-
        Up to 8 metadata filters, sent as `meta[KEY]=VALUE` or `meta.KEY=VALUE`, where KEY is a top-level field.
        Write strings without quotes, and other values as JSON.
      style: deepObject
      explode: true
      schema: {type: object, additionalProperties: {type: string}}
    Exclude:
      name: exclude
      in: query
      description: Omits the peer with this ID. It can be given up to 64 times.
      schema: {type: array, maxItems: 64, items: {$ref: "#/components/schemas/PeerId"}}
      explode: true
    Serving:
      name: serving
      in: query
      description: >-
        If `true`, returns only the matching peers with the best health, exactly as DNS does. On `/discover`, it
        implies `with_health=true`.
      schema: {type: boolean, default: false}
    Sample:
      name: sample
      in: query
      description: >-
        Returns up to this many matching peers, chosen uniformly at random, in random order. The response has no ETag.
        On `/v1/peers`, it cannot be combined with `sort` or `cursor`.
      schema: {type: integer, minimum: 1, maximum: 1000}
    MinReputation:
      name: min_reputation
      in: query
      description: Returns only peers with at least this reputation score, from 0 to 1
      schema: {type: number, minimum: 0, maximum: 1, multipleOf: 0.01}
    Health:
      name: health
      in: query
      description: >-
        Returns only peers with this health (`healthy`, `unhealthy`, `unknown` or `any`), and adds each peer's health
        to the response. If it is repeated, any of the values matches. An orphaned peer is never `healthy` on
        `/v1/peers`, and elsewhere matches by its last known
        health.
      schema: {type: array, items: {type: string, enum: [healthy, unhealthy, unknown, any]}}
      explode: true
    Wait:
      name: wait
      in: query
      description: >-
        The nodes that must show the write before the response is sent: `none`, `nearby`, `all` or a number.
        A number includes this node, and 0 means none.
        The default is the node's --write-wait, normally nearby. The write also succeeds if some nodes do not confirm.
      schema: {type: string, pattern: "^(none|nearby|all|[0-9]+)$"}
    IfNoneMatch: {name: If-None-Match, in: header, schema: {type: string}}

  requestBodies:
    Registration: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Registration"}}}}

  headers:
    View:
      description: A digest of this node's copy of the registry. Nodes with the same digest list the same peers.
      schema: {type: string, pattern: "^[0-9a-f]{32}$"}
    Converged:
      description: Whether this node's copy of the registry is complete, as far as it can tell
      schema: {type: string, enum: ["true", "false"]}
    Confirmed: {description: "The number of nodes that show the write, including this one", schema: {type: integer, format: int32}}
    Unconfirmed:
      description: >-
        The percent-encoded, comma-separated names of the nodes that did not confirm, if wait=all or wait=N was not
        reached. After 2 KB, the list ends with "...".
      schema: {type: string}
    Truncated: {description: More peers matched than the limit allows, schema: {type: string, enum: ["true"]}}
    ETag: {description:
        "Stays the same until the matching peers or the query change. Timestamps do not affect it.",
        schema: {type: string}}
    RetryAfter: {description: The number of seconds to wait before retrying, schema: {type: integer, format: int32}}

  responses:
    Told:
      description: The change is being propagated to all nodes
      content: {application/json: {schema: {$ref: "#/components/schemas/AcceptedChange"}}}
    Malformed:
      description: The request is malformed; the error names the invalid field
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    TokenNeeded:
      description: The request has no valid access token, or the lease is protected and it has no lease token
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    Forbidden:
      description: >-
        The access token lacks a permission, the lease token is wrong, a self-certifying ID lacks a valid signature, or
        the node does not answer the page's origin (--cors-origin) or the browser's host name (--http-url)
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    NotFound:
      description: The resource does not exist
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    UnknownPeer:
      description: The peer is not registered
      content: {application/json: {schema: {$ref: "#/components/schemas/UnknownPeerError"}}}
    OldVersion:
      description: peer_version is not greater than the current version
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    TooLarge:
      description: >-
        The body exceeds 64 KiB, a message 1 MiB, the metadata 8 KiB, or the rest of the record its limit
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    WrongType:
      description: The request's content type is not JSON
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    Quota:
      description: The node or the cluster has reached its peer limit
      headers: {Retry-After: {$ref: "#/components/headers/RetryAfter"}}
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    NotNow:
      description: >-
        The node has not finished its first sync, is overloaded, or is shutting down. For a heartbeat or DELETE, it may
        be unable to find out whether the peer exists. A write may be visible, but could not be saved.
      headers: {Retry-After: {$ref: "#/components/headers/RetryAfter"}}
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    NoReply:
      description: The peer's home node did not respond in time
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}

  schemas:
    Ready:
      type: object
      required: [ready]
      properties:
        ready: {type: boolean}
        reason: {type: string, enum: [starting, cut-off, unheard, behind, leaving, incompatible]}
        error: {type: string}
    Receipt:
      type: object
      required: [to, message, state]
      properties:
        to: {$ref: "#/components/schemas/PeerId"}
        message: {type: string, description: The message ID}
        state: {type: string, enum: [waiting, delivered, read, expired, deleted, failed]}
    WatchEvent:
      oneOf:
        - {$ref: "#/components/schemas/WatchSnapshot"}
        - {$ref: "#/components/schemas/WatchResumed"}
        - {$ref: "#/components/schemas/WatchPeer"}
        - {$ref: "#/components/schemas/WatchDown"}
        - {$ref: "#/components/schemas/WatchHome"}
        - {$ref: "#/components/schemas/WatchDropped"}
    WatchSnapshot:
      type: object
      description: The data of a `snapshot` event
      required: [peers, more, count, node, reason]
      properties:
        peers: {type: array, items: {$ref: "#/components/schemas/Record"}}
        more: {type: boolean, description: Whether another page follows}
        count: {type: integer, format: int32, description: The number of peers on this page}
        node: {type: string}
        reason: {type: string, enum: [new, other-node, too-old]}
        complete: {type: boolean, description: "On the last page: false if the list may lack peers"}
        cold_start: {type: boolean, description: "On the last page: all running nodes have started in the last 30 seconds"}
    WatchResumed:
      type: object
      description: The data of a `resumed` event
      required: [node, missed]
      properties: {node: {type: string}, missed: {type: integer, format: int64, description:
          "The number of missed events, which follow immediately"}}
    WatchPeer:
      type: object
      description: The data of an `up` or `update` event
      required: [peer]
      properties: {peer: {$ref: "#/components/schemas/Record"}}
    CheckFailed:
      type: boolean
      description: Present, and true, if the reason is `expired` and the peer's health check was failing
    ProgramFailed:
      type: boolean
      description: Present, and true, if the peer left because its program failed or its token ended
    WatchDown:
      type: object
      description: The data of a `down` event
      required: [peer_id, reason, home]
      properties:
        peer_id: {$ref: "#/components/schemas/PeerId"}
        reason: {type: string, enum: [left, expired, home-dead, moved, swept, filter]}
        check_failed: {$ref: "#/components/schemas/CheckFailed"}
        failed: {$ref: "#/components/schemas/ProgramFailed"}
        home: {type: string}
    WatchHome:
      type: object
      description: The data of a `home` event. All peers with this home and epoch now have this status.
      required: [home, epoch, status]
      properties: {home: {type: string}, epoch: {type: integer, format: int64}, status: {type: string, enum: [live, orphaned]}}
    WatchDropped:
      type: object
      description: The data of a `dropped` event, which ends the stream
      required: [reason]
      properties:
        reason: {type: string, enum: [too-slow, too-large], description:
            "`too-large` occurs only with a public token, if more than 1,000 peers match"}
        behind: {type: integer, format: int64, description: "With `too-slow`, the number of changes that the client had not read"}
        error: {type: string, description: "With `too-large`, a description of the limit"}
    Error:
      type: object
      required: [error]
      properties: {error: {type: string, description: "A description of the problem, naming the field if there is one"}}
    CatalogueEntry:
      type: object
      required: [identifier, displayName, type, url]
      properties:
        identifier: {type: string, description:
            "urn:air:HOST:PEER, or urn:air:HOST:hex:DIGITS if the peer ID is not valid in an ARD identifier"}
        displayName: {type: string, description: "The `name` field of the peer's metadata, or its ID"}
        type: {type: string, enum: [application/a2a-agent-card+json, application/ai-registry+json]}
        url: {type: string, format: uri, description: The URL of the agent card}
        description: {type: string, description: The `about` field of the peer's metadata}
        tags: {type: array, items: {type: string}, description: The peer's archetypes}
        representativeQueries: {type: array, items: {type: string}, description:
            "The `examples` field of the peer's metadata"}
    PeerId: {type: string, minLength: 1, maxLength: 128, description:
        "A unique name of up to 128 bytes in UTF-8, without control characters"}
    Time:
      type: string
      description: A UTC time in ISO 8601 format, with microseconds and without a time zone
      pattern: ^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}$
      example: "2026-11-22T12:05:00.123456"
    Registration:
      type: object
      description: Nodes also accept `port` and `ttl_seconds` as strings, such as "8080".
      required: [peer_id, port]
      properties:
        peer_id: {$ref: "#/components/schemas/PeerId"}
        address:
          type: string
          maxLength: 255
          nullable: true
          description: >-
            An IPv4 address, IPv6 address or hostname, without a port. The default is the request's source address, or
            the address of the client's machine.
            Behind an untrusted proxy, the field is required unless the port is 0.
        address_is_fallback: {type: boolean, description: Lets a node on the same machine choose the address as if it were missing}
        health_is_fallback: {type: boolean, description: Applies the health in `health_report` only if the peer does not exist}
        maintenance_is_fallback: {type: boolean, description: Applies the maintenance in `health_report` only if the peer does not exist}
        ip: {type: string, description: "An alias of `address`"}
        port: {type: integer, minimum: 0, maximum: 65535, description:
            "The peer's port, or 0 if it accepts no connections"}
        archetypes: {type: array, nullable: true, maxItems: 16, items: {type: string, minLength: 1, maxLength: 64}, description:
            "Up to 16 service names or tags, of up to 64 bytes each. The default is none."}
        metadata: {type: object, nullable: true, description:
            "A JSON object of up to 8 KiB, which is returned exactly as sent. The default is `{}`."}
        ttl_seconds:
          description: >-
            How long the peer stays listed without a heartbeat, from 10 to 86,400. The default is the node's `--ttl`.
          type: integer
          nullable: true
          minimum: 10
          maximum: 86400
        weight: {type: integer, nullable: true, minimum: 1, maximum: 1000, description:
            "The peer's relative share of the traffic: 1 (the default) to 1,000. Any other value is ignored, with a
            warning."}
        permanent: {type: boolean, nullable: true, description:
            "If `true`, keeps a peer with a `check` registered while the check fails. Without a check, this field is
            ignored, with a warning."}
        check:
          type: object
          nullable: true
          description: A health check that the home node runs instead of waiting for heartbeats
          properties:
            port: {type: integer, minimum: 1, maximum: 65535, description:
                "The port to check (default: the peer's port)"}
            path: {type: string, pattern: "^/[!-~]{0,119}$", description:
                "The path for an HTTP GET check. Without it, the check is a TCP connection."}
            interval_seconds: {type: integer, minimum: 1, maximum: 120, default: 5}
            timeout_seconds: {type: integer, minimum: 1, maximum: 10, default: 2}
            keep_open: {type: boolean, default: false, description:
                "Keeps the connection open, and checks again as soon as it closes"}
            failure_threshold: {type: integer, minimum: 1, maximum: 100, default: 1, description:
                "How many consecutive failures make the peer unhealthy"}
            success_threshold: {type: integer, minimum: 1, maximum: 100, default: 1, description:
                "How many consecutive successes make the peer healthy"}
            host:
              type: string
              pattern: '^([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(:[0-9]{1,5})?$'
              description: >-
                The Host header, and the name that the certificate must have. Requires `path`. With this field or a
                threshold, `path` and `host` can have 110 bytes together.
            https: {type: boolean, default: false, description: "Uses HTTPS. Requires `path`."}
            verify: {type: boolean, default: true, description: "If false, an HTTPS check accepts any certificate"}
        health_report: {$ref: "#/components/schemas/HealthReport"}
        public_key: {type: string, pattern: "^[0-9a-f]{64}$", description:
            "The key of a self-certifying ID, in hex"}
        peer_version: {type: integer, format: int64, minimum: 1, description:
            "For a self-certifying ID, a number that increases with every change"}
        signature: {type: string, pattern: "^[0-9A-Fa-f]{128}$", description:
            "For a self-certifying ID, the peer's signature in hex"}
    Confirmation:
      type: object
      required: [confirmed]
      properties:
        confirmed: {type: integer, format: int32, description: "The number of nodes that show the write, including this one"}
        unconfirmed:
          type: array
          items: {type: string}
          description: The names of the nodes that did not confirm, if wait=all or wait=N was not reached
    Heartbeat:
      type: object
      additionalProperties: false
      required: [message, peer_id, timestamp, ttl_expires]
      properties:
        message: {type: string, enum: [Heartbeat updated]}
        peer_id: {$ref: "#/components/schemas/PeerId"}
        timestamp: {$ref: "#/components/schemas/Time"}
        ttl_expires: {$ref: "#/components/schemas/Time"}
    LastSeen:
      type: string
      pattern: ^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}$
      description: >-
        On the home node, the time of the last heartbeat. On other nodes, the last time at which the home node was
        known to be alive. It is in UTC, without a time zone.
    Peer:
      type: object
      additionalProperties: false
      required: [peer_id, address, port, archetypes, last_seen, metadata]
      properties:
        peer_id: {$ref: "#/components/schemas/PeerId"}
        address: {type: string}
        port: {type: integer, format: int32}
        archetypes: {type: array, items: {type: string}}
        last_seen: {$ref: "#/components/schemas/LastSeen"}
        metadata: {type: object}
        reputation_hint:
          allOf: [{$ref: "#/components/schemas/Reputation"}]
          description: Present only with reputation=true
        health:
          type: string
          enum: [healthy, unhealthy, unknown]
          description: Present only with the health or with_health parameter
        status: {type: string, enum: [live, orphaned], description: Present only with with_health=true}
        weight: {type: integer, format: int32, description: Present only with with_health=true and if the peer has a weight}
        health_reason: &health_reason {type: string, description: The reason why the peer is unhealthy}
        maintenance: &maintenance {type: boolean, description: Present while the peer is in maintenance}
        check: &check {type: string, description: "The target of the health check, such as tcp://192.0.2.7:5432"}
        check_paused: &check_paused {type: boolean, description: Present if the peer was adopted by a node that does not run its check}
        check_pending: &check_pending {type: boolean, description: Present until the health check has its first result}
        replaced: &replaced {type: boolean, description: "Present if the peer went down, and another one has registered at its address and port"}
        static: &static {type: boolean, description: Present if a node's configuration declares the peer}
        visitor: &visitor {type: boolean, description: Present if a client with a public token has registered the peer}
    HealthReport:
      type: object
      description: A report of the peer's health or maintenance
      additionalProperties: false
      properties:
        health: {type: string, enum: [healthy, unhealthy]}
        keep: {type: boolean, description: Keeps an unhealthy report when the peer registers again}
        maintenance: {type: boolean, description: Starts or ends maintenance. A registration can only start it.}
        weight: {type: integer, minimum: 1, maximum: 1000, description: Overrides the registration's weight}
        reset_weight: {type: boolean, description: 'Restores the weight of the registration, like `"weight":"default"`.'}
        reason: {type: string, maxLength: 100}
    Reputation:
      type: object
      required: [score, age_hours, is_new, note, jobs, answered, usual_ms, confidence]
      properties:
        score: {type: number, minimum: 0, maximum: 1, description:
            "The proportion of jobs that the peer answers, or 0.7 for a new peer"}
        age_hours: {type: number, description: The number of hours since the peer registered}
        is_new: {type: boolean, description: Whether the peer registered less than an hour ago}
        note: {type: string, description: A human-readable summary of the reputation}
        jobs: {type: integer, minimum: 0, maximum: 100, description: The number of recent jobs on record}
        answered: {type: integer, minimum: 0, maximum: 100}
        usual_ms: {type: integer, format: int64, nullable: true, description:
            "The median duration of the answered jobs, or null if there are none"}
        confidence: {type: number, minimum: 0, maximum: 1, description:
            "How much evidence supports the score. It decays over a week without jobs."}
    Record:
      type: object
      required:
        - peer_id
        - address
        - port
        - archetypes
        - last_seen
        - metadata
        - home
        - status
        - issued_by
        - expires_in
        - ttl_seconds
        - registered_at
        - has_token
        - epoch
        - version
        - signature
      properties:
        peer_id: {$ref: "#/components/schemas/PeerId"}
        address: {type: string}
        port: {type: integer, format: int32}
        archetypes: {type: array, items: {type: string}}
        last_seen: {$ref: "#/components/schemas/LastSeen"}
        metadata: {type: object}
        home: {type: string, description: The name of the node that holds the lease}
        status:
          type: string
          enum: [live, orphaned]
          description: >-
            `orphaned` means that the home node is down, or that the peer has sent no heartbeat since its check was
            paused. The peer will be removed unless it sends a heartbeat
        health:
          type: string
          enum: [healthy, unhealthy, unknown]
          description: >-
            Derived from the peer's health check, its own reports and its jobs. It is `unknown` if none of these has
            a result. Except in a watch, it is also `unknown` for an orphaned peer that was healthy.
        health_reason: *health_reason
        maintenance: *maintenance
        check: *check
        check_paused: *check_paused
        check_pending: *check_pending
        replaced: *replaced
        static: *static
        visitor: *visitor
        reputation_hint:
          allOf: [{$ref: "#/components/schemas/Reputation"}]
          description: Absent until the peer has had a job
        issued_by: {type: string, enum: [self, home], description: The signer of the record}
        expires_in: {type: integer, format: int32, nullable: true, description:
            "The number of seconds until the lease expires, or null if this node is not the home node"}
        ttl_seconds: {type: integer, format: int32}
        weight: {type: integer, format: int32, description: Present if the peer has a weight}
        permanent: {type: boolean, description: Present if the peer stays registered while its check fails}
        weight_reason: {type: string, description: Present if an operator has set the weight}
        maintenance_machine: {type: string, description: The node's name if only the peer's machine is in maintenance}
        registered_at: {$ref: "#/components/schemas/Time"}
        has_token: {type: boolean, description: Whether changes require the lease token}
        epoch: {type: integer, format: int64, description: "The home node's epoch, which increases each time it restarts"}
        version: {type: integer, format: int64, description: The record's position in the home node's log}
        signature: {type: string, pattern: "^[0-9a-f]{128}$"}
        public_key: {type: string}
        peer_version: {type: integer, format: int64}
        peer_signature: {type: string}
    Member:
      type: object
      required: [name, id, state, gossip, http, zone, epoch, incarnation, rtt_ms, self]
      properties:
        name: {type: string}
        id: {type: string}
        state:
          type: string
          enum: [alive, suspect, unreachable, dead, left]
          description: >-
            `suspect`: the node is not responding, and has a few seconds to refute the suspicion. `unreachable`: it
            is not responding, but too few nodes have confirmed this. `dead`: enough nodes have confirmed the
            failure. `left`: it was shut down.
        since: {type: string, description:
            "The time at which this node first observed the state. Except for `dead` and `left`, it resets when this
            node restarts."}
        gossip: {type: string, nullable: true, description: The gossip address that this node uses to reach the member}
        gossip_all: {type: array, items: {type: string}, description:
            "All the gossip addresses that the member advertises"}
        http: {type: string}
        zone: {type: string}
        epoch: {type: integer, format: int64}
        incarnation: {type: integer, format: int64}
        rtt_ms: {type: number, nullable: true}
        release: {type: string, nullable: true, description: "The member's Aurora version, or null if it reports none"}
        protocol: {type: integer, format: int32, description: The highest protocol version that the member supports}
        protocol_oldest: {type: integer, format: int32, description:
            "The oldest protocol version that can read everything the member sends"}
        self: {type: boolean}
        cause: {type: string, nullable: true, description:
            "The reason why this node cannot reach the member, if it is known"}
        disabled: {type: array, items: {type: string}, description: The add-ons that are turned off on the member}
        ephemeral: {type: boolean, description: Present if the node runs with `--ephemeral on`}
        maintenance: {type: boolean, description: Present while the node's machine is in maintenance}
        maintenance_reason: {type: string}
        storage:
          type: string
          nullable: true
          enum: [failing, null]
          description: >-
            `failing` while the member reports that it cannot write to its disk.
    Home:
      type: object
      required: [name, epoch, version, count, state, behind_by]
      properties:
        name: {type: string}
        id: {type: string}
        epoch: {type: integer, format: int64}
        version: {type: integer, format: int64, description: The latest log version that this node has applied}
        count: {type: integer, format: int32, description: The number of live records in the log}
        peers: {type: integer, format: int32, description: The number of listed peers with this home node}
        state:
          type: string
          enum: [proved, behind, diverged]
          description: >-
            `proved`: this node's copy matches what the home node signed. `behind`: it is fetching missing entries.
            `diverged`: it is repairing its copy.
        behind_by: {type: integer, format: int64}
        equivocating: {type: boolean, description:
            "Whether the home node has signed two different log heads with the same version"}
        standing: {type: string, enum: [vouches, doubted, gone]}
        grace_seconds: {type: integer, format: int32, description:
            "The maximum time for which the peers of a dead or departed node stay listed"}
    Outdated:
      type: object
      nullable: true
      description: A running node whose release is too old to join this one, or null if there is none
      properties:
        name: {type: string}
        text: {type: string, description: What to do about it}
    Trouble:
      type: object
      nullable: true
      description: The cause of a communication failure between this node and the others, and how to fix it
      required: [name, text]
      properties:
        name: {type: string, enum: [address-gone, no-route, forbidden, alone, cut-off, unheard]}
        text: {type: string}
    Problems:
      type: object
      required: [ok, complete, critical, warnings, truncated, problems]
      properties:
        ok: {type: boolean, description: Whether the status is 200}
        error: {type: string, description: Why `ok` is false}
        complete: {type: boolean, description: False if the node is not ready or has not reached its cluster}
        critical: {type: integer, format: int32, description: The number of critical problems}
        warnings: {type: integer, format: int32, description: The number of other problems}
        truncated: {type: boolean, description: "Problems are omitted, and the numbers may be too low"}
        problems:
          type: array
          description: Up to 256 problems, sorted by severity (critical first) and start
          items: {$ref: "#/components/schemas/Problem"}
    ProblemsOrError: {anyOf: [{$ref: "#/components/schemas/Problems"}, {$ref: "#/components/schemas/Error"}]}
    Service:
      type: object
      required: [name, status, healthy, unknown, failing, maintenance]
      properties:
        name: {type: string, description: The archetype}
        status: {type: string, enum: [down, degraded, maintenance, up, absent]}
        healthy: {type: integer, format: int32}
        unknown: {type: integer, format: int32, description: Peers without a check result or health report}
        failing: {type: integer, format: int32, description: Unhealthy peers that are not in maintenance}
        maintenance: {type: integer, format: int32}
        lost: {type: integer, format: int32, description: "Peers that ended without a planned stop, and have not been replaced"}
        last_loss: {$ref: "#/components/schemas/Loss"}
        outage: {$ref: "#/components/schemas/Loss"}
        failure: {$ref: "#/components/schemas/Loss"}
        expected: {type: integer, format: int32, description: Only for a known service}
        missing: {type: integer, format: int32, description: "`expected` minus the healthy and unknown peers that count, and at least 0"}
        loopback: {type: integer, format: int32, description: "Healthy and unknown peers that do not count, because of their loopback address"}
        losses:
          type: array
          description: Only for a single service; the newest comes first
          items: {$ref: "#/components/schemas/Loss"}
        machines:
          type: array
          description: Only on request. For the first 1,000 peers, the name of the home node before any takeover
          items:
            type: object
            properties: {peer_id: {$ref: "#/components/schemas/PeerId"}, machine: {type: string}}
        losses_total:
          type: integer
          format: int64
          description: Only on request. How many peers have ended without a planned stop since this node started
        departures:
          type: array
          description: Only on request. The last five peers that ended, as planned or not; the newest comes first
          items:
            type: object
            required: [since, peer_id, cause, machine, lost]
            properties:
              since: {$ref: "#/components/schemas/Time"}
              peer_id: {$ref: "#/components/schemas/PeerId"}
              cause: {type: string}
              machine: {type: string}
              lost: {type: boolean, description: Whether it still counts as lost}
    Loss:
      type: object
      description: A lost peer, or in `failure` a failing one. The latest loss is also the `outage` if the service has no
        peer outside maintenance.
      required: [since, peer_id]
      properties:
        cause: {type: string}
        since: {$ref: "#/components/schemas/Time"}
        peer_id: {$ref: "#/components/schemas/PeerId"}
    Status:
      type: object
      required: [name, id, cluster, converged, view, peers, members, homes]
      properties:
        name: {type: string}
        id: {type: string}
        cluster: {type: string}
        zone: {type: string}
        version: {type: string}
        epoch: {type: integer, format: int64}
        http: {type: string}
        open_to:
          type: string
          nullable: true
          description: >-
            Who can submit jobs without a token: `machine` or `network`. Null if this node uses --access and no
            member is known to be open.
        supervisor:
          type: string
          enum: [systemd, kubernetes, podman, docker, manual]
          description: What started the node. Container runtimes that the node does not recognise count as `docker`
        disabled:
          type: array
          items: {type: string, enum: [jobs, messages, mcp, search, signalling]}
          description: The add-ons that are turned off on this node
        gossip: {type: array, items: {type: string}}
        started_at: {$ref: "#/components/schemas/Time"}
        converged: {type: boolean, description: The same as `complete`}
        complete: {type: boolean, description: False if this node's lists may lack peers}
        incomplete_because: {type: string, nullable: true, description: "Why peers may be missing, and the next step"}
        synced: {type: boolean}
        cut_off: {type: boolean}
        leaving: {type: boolean}
        ready: {type: boolean, description: Whether GET /ready returns 200}
        unready: {type: string, nullable: true, description: The reason why the node is not ready}
        trouble: {$ref: "#/components/schemas/Trouble"}
        trouble_since: {type: string, nullable: true, description: The time at which the communication failure began}
        catching_up_since: {type: string, nullable: true, description:
            "The time at which the node began to catch up, or null if it is not behind or is isolated"}
        refused:
          type: integer
          format: int64
          description: >-
            The number of requests rejected with 429 and connections rejected with 503. It resets after five minutes
            without a rejection.
        token_expires_at: {type: string, nullable: true, description: The earliest expiry of the access tokens in use that expire soon}
        refused_since: {type: string, nullable: true, description: The time of the first of these rejections}
        mixed: {type: boolean, description: Whether the members run different releases}
        compatible: {type: boolean, description: Whether every member can read everything that the others send}
        outdated: {$ref: "#/components/schemas/Outdated"}
        too_old: {type: boolean, description: Whether the cluster contains data that this node's release cannot read}
        storage:
          type: string
          enum: [ok, failing, none]
          description: Whether the node can write to its disk, or `none` without --data
        slow_disk: {type: boolean, description: Whether saving a change has recently taken a second or more}
        address_warning: {type: string, nullable: true, description: "Why other machines may not reach this one's services"}
        warnings:
          type: array
          description: The latest warning or error of each log event in the last 24 hours, newest first
          items:
            type: object
            properties:
              time: {$ref: "#/components/schemas/Time"}
              age_seconds: {type: integer, format: int32}
              level: {type: string, enum: [warning, error]}
              event: {type: string}
              message: {type: string}
              fields:
                type: object
                additionalProperties: true
                description: The log line's fields, without those about tokens, clients and messages
        view: {type: string}
        peers: {type: integer, format: int32}
        peers_unhealthy: {type: integer, format: int32, description: "The number of unhealthy peers, including those in maintenance"}
        services_with_losses: {type: integer, format: int32}
        services_down: {type: integer, format: int32, description: The number of services whose status in /v1/services is `down`}
        services_missing: {type: integer, format: int32, description: The number of known services that lack an instance}
        members: {type: integer, format: int32}
        members_alive: {type: integer, format: int32}
        calls_last_hour: {$ref: "#/components/schemas/CallCounts"}
        calls_last_day: {$ref: "#/components/schemas/CallCounts"}
        homes: {type: array, items: {$ref: "#/components/schemas/Home"}}
        load: {type: object, additionalProperties: {type: integer, format: int64}}
        limits: {type: object, additionalProperties: {type: integer, format: int64}}
    CallCounts:
      type: object
      description: WebRTC calls that callers have reported to this node. Absent if there were none.
      required: [direct, relayed, failed, reasons, connect_seconds]
      properties:
        direct: {type: integer, format: int64}
        relayed: {type: integer, format: int64}
        failed: {type: integer, format: int64}
        reasons: {type: object, additionalProperties: {type: integer, format: int64}, description: Failed calls by reason}
        connect_seconds: {type: object, additionalProperties: {type: integer, format: int64}, description:
            "Connected calls by their time to connect. Each key is a bucket's upper bound, and each call is in one bucket."}
    Event:
      type: object
      required: [time, event, text]
      properties:
        time: {$ref: "#/components/schemas/Time"}
        event: {type: string, example: peer.down}
        reason: {type: string, enum: [left, expired, home-dead, moved, swept]}
        check_failed: {$ref: "#/components/schemas/CheckFailed"}
        failed: {$ref: "#/components/schemas/ProgramFailed"}
        text: {type: string}
        peer_id: {$ref: "#/components/schemas/PeerId"}
        home: {type: string}
        former_home: {type: string, description: "In peer.update, the previous home node of a peer that has moved"}
        node: {type: string}
        by: {type: string}
        epoch: {type: integer, format: int64}
        version: {type: integer, format: int64}
        incarnation: {type: integer, format: int64}
    Registered:
      type: object
      additionalProperties: false
      required: [message, peer_id, ttl_expires]
      properties:
        message: {type: string, enum: [Peer registered successfully]}
        peer_id: {$ref: "#/components/schemas/PeerId"}
        ttl_expires: {$ref: "#/components/schemas/Time"}
    PeerList:
      type: object
      additionalProperties: false
      required: [peers, count, timestamp, reputation_enabled]
      properties:
        peers: {type: array, items: {$ref: "#/components/schemas/Peer"}}
        count: {type: integer, format: int32}
        timestamp: {$ref: "#/components/schemas/Time"}
        reputation_enabled: {type: boolean}
        serving: {type: boolean, description: Present only with serving=true}
        complete: {type: boolean, description: "With serving=true: false if the list may lack peers"}
    RouteList:
      type: object
      properties:
        service: {type: string, description: Always `aurora`}
        version: {type: string}
        node: {type: string, description: The node's name}
        cluster: {type: string}
        hosts:
          type: array
          items: {type: string}
          description: >-
            URLs of this cluster: the `--http-url` of each other live member, and each configured service with the
            archetype `site`. Visitors, and callers that may not read, get only the sites, without private addresses.
        routes: {type: array, items: {type: string}}
        visitor: {type: boolean, description: "Present, and true, only if the request has a public token"}
    NodeHealth:
      type: object
      additionalProperties: false
      required: [status]
      properties: {status: {type: string, enum: [healthy]}}
    RecordPage:
      type: object
      required: [peers, count, cursor]
      properties:
        peers: {type: array, items: {$ref: "#/components/schemas/Record"}}
        count: {type: integer, format: int32}
        cursor: {type: string, nullable: true}
        serving: {type: boolean, description: Present only with serving=true}
        complete: {type: boolean, description: "With serving=true: false if the list may lack peers"}
    Lease:
      allOf:
        - {$ref: "#/components/schemas/Record"}
        - {$ref: "#/components/schemas/Confirmation"}
        - type: object
          required: [lease_token, ttl_expires]
          properties:
            lease_token: {type: string}
            ttl_expires: {$ref: "#/components/schemas/Time"}
            warning: {type: string, description: Reports a likely mistake in the address or health check}
    SignedRecord:
      allOf:
        - {$ref: "#/components/schemas/Record"}
        - {type: object, required: [statement], properties: {statement: {type: string, format: byte}}}
    Deregistered:
      allOf:
        - {$ref: "#/components/schemas/Confirmation"}
        - type: object
          required: [message, peer_id]
          properties:
            message: {type: string, enum: [Peer deregistered]}
            peer_id: {$ref: "#/components/schemas/PeerId"}
    UpdatedRecord:
      allOf:
        - {$ref: "#/components/schemas/Record"}
        - {$ref: "#/components/schemas/Confirmation"}
    IceServerList:
      type: object
      required: [ice_servers]
      properties:
        ice_servers:
          type: array
          items: {$ref: "#/components/schemas/IceServer"}
        expires_in: {type: integer, format: int32, description: The number of seconds until the credentials expire}
        no_turn_because: {type: string, description: The reason why no TURN server is listed}
    MessageList:
      type: object
      required: [messages]
      properties:
        more: {type: boolean, description: Present and true if further messages are queued}
        messages:
          type: array
          items: {$ref: "#/components/schemas/Message"}
    DeletedMessages: {type: object, required: [deleted], properties: {deleted: {type: integer, format: int32}}}
    Published:
      type: object
      required: [group, members]
      properties:
        group: {type: string}
        members: {type: integer, format: int32, description: The number of subscribers}
    Catalogue:
      type: object
      required: [specVersion, host, entries]
      properties:
        specVersion: {type: string, enum: ["1.0"]}
        host: {type: object, properties: {displayName: {type: string}}}
        entries: {type: array, items: {$ref: "#/components/schemas/CatalogueEntry"}}
    SearchResults:
      type: object
      required: [results]
      properties:
        results:
          type: array
          items: {$ref: "#/components/schemas/SearchResult"}
    MemberList:
      type: object
      required: [members, count]
      properties:
        members: {type: array, items: {$ref: "#/components/schemas/Member"}}
        count: {type: integer, format: int32}
        trouble: {$ref: "#/components/schemas/Trouble"}
        outdated: {$ref: "#/components/schemas/Outdated"}
    MemberReport:
      type: object
      required: [time_seconds, round_trip_ms, responses]
      properties:
        time_seconds: {type: number, description: "That node's clock when this response was sent, in Unix time"}
        round_trip_ms: {type: number, description: The error of `time_seconds` is at most half of this}
        responses:
          type: object
          description: "`status`, `members` and `keys`: that node's responses to `GET /v1/status`, `/v1/members` and `/v1/keys`"
    AcceptedInvitation: {type: object, required: [answer], properties: {answer: {type: string}}}
    KeyList:
      type: object
      required: [node, has_keys, keys]
      properties:
        node: {type: string}
        has_keys: {type: boolean}
        keys:
          type: array
          description: The first key is used to encrypt outgoing packets
          items:
            type: object
            required: [fingerprint, since]
            properties: {fingerprint: {type: string}, since: {type: string}}
        history:
          type: array
          description: The last 16 keys, including removed ones, and when this node first saw each
          items:
            type: object
            properties: {fingerprint: {type: string}, since: {type: string}}
    TokenList:
      type: object
      required: [tokens]
      properties:
        tokens:
          type: array
          items: {$ref: "#/components/schemas/Token"}
    NewToken:
      type: object
      required: [token, id, name, rights, ends]
      properties:
        token: {type: string}
        id: {type: string}
        name: {type: string}
        rights: {type: string}
        ends: {type: string}
        warning: {type: string, description: "Present if the token list is full, so that the token is not listed"}
    ArchetypeList:
      type: object
      required: [archetypes, count]
      properties:
        archetypes:
          type: array
          items:
            type: object
            required: [name, peers]
            properties: {name: {type: string}, peers: {type: integer, format: int32}}
        count: {type: integer, format: int32, description: The total number of archetypes}
    ServiceList:
      type: object
      required: [services, count]
      properties:
        services: {type: array, items: {$ref: "#/components/schemas/Service"}}
        count: {type: integer, format: int32, description: "The total number of services, including omitted ones"}
    LossCount: {type: object, required: [lost], properties: {lost: {type: integer, format: int32}}}
    ClearedLosses: {type: object, required: [cleared], properties: {cleared: {type: integer, format: int32}}}
    History:
      type: object
      required: [seconds, samples]
      properties:
        seconds: {type: integer, format: int32}
        samples:
          type: array
          items:
            type: object
            required: [time, peers, archetypes, came, went, deaths, requests, mean_ms]
            properties:
              time: {type: string}
              peers: {type: integer, format: int32}
              archetypes:
                type: array
                description: The most common archetypes
                items:
                  type: object
                  required: [name, peers]
                  properties: {name: {type: string}, peers: {type: integer, format: int32}}
              came: {type: integer, format: int64}
              went: {type: integer, format: int64}
              deaths: {type: integer, format: int64}
              requests: {type: integer, format: int64}
              refused: {type: integer, format: int64, description:
                  "Requests rejected with 429 and connections rejected with 503 because of a limit"}
              messages: {type: integer, format: int64, description: Messages that were sent through this node and delivered}
              jobs: {type: integer, format: int64, description: Jobs that were submitted to this node and answered}
              mean_ms: {type: number, nullable: true}
              unauthorized: {type: integer, format: int64, description: Responses with status 401 or 403}
              pages: {type: integer, format: int32, description: WebSockets that web pages had open at the end of the sample}
              calls: {$ref: "#/components/schemas/CallCounts"}
    Usage:
      type: object
      required: [since, clients, jobs, messages]
      properties:
        since: {type: string, description: "The start of the counting period, at most an hour ago"}
        clients:
          type: array
          description: The 20 clients that sent the most requests
          items:
            type: object
            required: [address, token, requests]
            properties:
              address: {type: string, description: The source address of the client's latest request}
              token: {type: string, nullable: true, description: "The name of the client's access token, or else its ID"}
              requests: {type: integer, format: int64, description: "An estimate, based on a sample of one request in 16"}
        jobs:
          type: array
          description: The last 64 jobs that were assigned to this node's workers, newest first
          items:
            type: object
            required: [time, peer_id, state]
            properties:
              time: {type: string}
              peer_id: {type: string, description: "The worker"}
              state: {type: string, enum: [running, answered, refused, failed, lost, returned]}
        messages:
          type: array
          description: Up to 50 peers that have messages queued on this node
          items:
            type: object
            required: [to, waiting, oldest]
            properties: {to: {type: string}, waiting: {type: integer, format: int32}, oldest: {type: string}}
        launch:
          type: object
          description: How the node was started. The console uses this in the commands that it suggests
          properties:
            data: {type: string, nullable: true, description: The data directory}
            config: {type: string, nullable: true, description: The configuration file}
            unit: {type: string, nullable: true, description: The systemd unit}
            user_unit: {type: boolean, description: "Whether the unit needs `systemctl --user`"}
    JobPage:
      type: object
      required: [jobs, count, cursor]
      properties:
        jobs:
          type: array
          items:
            type: object
            required: [job, since, from, address]
            properties:
              job: {type: string, description: The job's number on this node}
              since: {type: string, description: The time at which this node received the job}
              from: {type: string, nullable: true, description: "The caller's name, if it gave one"}
              address: {type: string, nullable: true, description: The caller's address}
              to: {type: string, description: The worker that the job is addressed to}
              query: {type: string, description:
                  "The filter that selects a worker, as for /discover. Present instead of `to`."}
        count: {type: integer, format: int32, description: The number of waiting jobs on this page and all later pages}
        cursor: {type: string, nullable: true, description:
            "The cursor for the next page, or null on the last page"}
    EventList:
      type: object
      required: [nodes, peers]
      properties:
        nodes:
          type: array
          description: Node events, oldest first. /v1/why has the details.
          items: {$ref: "#/components/schemas/Event"}
        peers:
          type: array
          description: Groups of peers that had the same event, for the same reason, on the same node
          items:
            type: object
            required: [time, until, event, node, count, peer_id]
            properties:
              time: {$ref: "#/components/schemas/Time"}
              until: {$ref: "#/components/schemas/Time"}
              event: {type: string, enum: [peer.up, peer.moved, peer.down]}
              reason: {type: string, enum: [left, expired, home-dead, moved, swept]}
              check_failed: {$ref: "#/components/schemas/CheckFailed"}
              failed: {$ref: "#/components/schemas/ProgramFailed"}
              node: {type: string, description: "The peers' home node, or the previous one if they moved"}
              count: {type: integer, format: int64}
              peer_id: {type: string, description: One peer from the group}
    ConsulAgent: {type: object, properties: {Config: {type: object}}}
    TraefikConfiguration: {type: object, properties: {http: {type: object}}}
    Explanation:
      type: object
      required: [about, events, count]
      properties:
        about: {type: string}
        peer: {type: object}
        last: {type: object, description: The last registration of a peer that has been removed}
        node: {type: object}
        events: {type: array, items: {$ref: "#/components/schemas/Event"}}
        count: {type: integer, format: int32}
        trouble: {$ref: "#/components/schemas/Trouble"}
    PrometheusTarget:
      type: object
      required: [targets, labels]
      properties:
        targets: {type: array, items: {type: string}}
        labels: {type: object, additionalProperties: {type: string}}
    AcceptedChange: {type: object, required: [message], properties: {message: {type: string}}}
    UnknownPeerError:
      type: object
      required: [error, peer_id]
      properties: {error: {type: string, enum: [unknown peer]}, peer_id: {$ref: "#/components/schemas/PeerId"}}
    SearchResult:
      allOf:
        - {$ref: "#/components/schemas/CatalogueEntry"}
        - type: object
          required: [score, source]
          properties:
            score: {type: integer, minimum: 1, maximum: 100}
            source: {type: string, format: uri}
    Message:
      type: object
      required: [message, from, sent, data]
      properties:
        message: {type: string, description: The message ID}
        from: {type: string}
        sent: {type: string, description: "The time at which the message was sent, in UTC"}
        attempts: {type: integer, format: int64, description: How often the message has been rejected. Absent if never.}
        data: {}
    IceServer:
      type: object
      required: [urls]
      properties:
        urls: {type: array, items: {type: string}}
        username: {type: string, description:
            "The TURN username, which consists of the expiry time and a client identifier"}
        credential: {type: string}
    Token:
      type: object
      required: [id, name, rights, made, ends, revoked, expired, outlives_key]
      properties:
        id: {type: string}
        name: {type: string, nullable: true}
        rights: {type: string, nullable: true}
        made: {type: string, nullable: true}
        ends: {type: string}
        revoked: {type: boolean}
        expired: {type: boolean, description:
            "A token with a lifetime of more than a day stays listed for a week after its expiry"}
        outlives_key: {type: boolean, description:
            "Whether the token stays valid after the cluster key is rotated"}
    Problem:
      type: object
      required: [severity, kind, name, status, summary, machine, cause, next_step, since, duration_s]
      properties:
        severity: {type: string, enum: [critical, warning]}
        kind: {type: string, enum: [service, node]}
        name: {type: string}
        status: {type: string, description: "The service's status, or the node's state or fault, such as `disk-failing`"}
        summary: {type: string}
        machine: {type: string, nullable: true, description: The name of the machine's node}
        cause: {type: string, nullable: true}
        next_step: {type: string}
        since: {type: string, description: "When the problem began, or else when this node first saw it (UTC)"}
        duration_s: {type: integer, format: int64}
        failures: {type: integer, format: int64, description: How often the service has failed without five quiet minutes}
    HeartbeatRequest:
      type: object
      required: [peer_id]
      properties:
        peer_id: {$ref: "#/components/schemas/PeerId"}
        lease_token: {type: string, description: "The token that a visitor sent to /register, which moves its peer to this address"}
    Acknowledgement: {type: object, required: [messages], properties: {messages: {type: array, items: {type: string}}}}
    Rejection:
      type: object
      required: [messages]
      properties:
        messages: {type: array, items: {type: string}}
        delay: {type: integer, minimum: 0, maximum: 3600, description: "In seconds. The default is 1, and doubles with each rejection."}
    SearchRequest:
      type: object
      required: [query]
      properties:
        query:
          type: object
          required: [text]
          properties:
            text: {type: string, description: The query. The whole request can be up to 16 KiB.}
            filter:
              type: object
              description: One string of each filter must match. Nodes also accept a single string.
              properties:
                tags: {type: array, items: {type: string}}
                type: {type: array, items: {type: string}}
                publisher: {type: array, items: {type: string}}
              additionalProperties: false
        pageSize: {type: integer, format: int32, minimum: 1, default: 10, description:
            "The maximum number of results, up to 100"}
        federation: {type: string}
    InvitationRequest:
      type: object
      required: [question]
      properties: {question: {type: string, description: 141 bytes in base64url}}
    TokenRequest:
      type: object
      required: [can]
      properties:
        can:
          type: array
          items: {type: string}
          description: >-
            The permissions to grant, such as read, register, register:ARCHETYPE, register:ARCHETYPE/ID,
            send, public or admin
        for_seconds: {type: integer, minimum: 1, maximum: 34560000, default: 2592000}
        name: {type: string, maxLength: 64}
    Expectation:
      type: object
      required: [expected]
      properties: {expected: {type: integer, minimum: 0, maximum: 1000000}}
    FailedStart:
      allOf:
        - {$ref: "#/components/schemas/Registration"}
        - {type: object, required: [exit], properties: {exit: {type: string, maxLength: 100}}}

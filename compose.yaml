# SPDX-License-Identifier: Apache-2.0
# compose.yaml - three Aurora nodes with a cluster key and tokens; see docs/operate/docker.md
#
#   docker compose up -d
name: aurora

x-node: &node
  image: localhost/aurora
  pull_policy: never
  restart: unless-stopped
  depends_on:
    key:
      condition: service_completed_successfully
  environment:
    AURORA_SEED: aurora # the alias below, which resolves to all nodes
    AURORA_KEY_FILE: /var/lib/aurora-keys/cluster.key
    AURORA_ACCESS: write # changes need a token; `all` protects reading too, but excludes DNS
    AURORA_DNS: 0.0.0.0
    AURORA_TRUST_PROXY: none # allows health checks of other containers
  networks:
    default:
      aliases: [aurora]
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]
  stop_grace_period: 30s

services:
  # Builds the image, and creates the cluster key at the first start.
  key:
    image: localhost/aurora
    pull_policy: never
    build:
      context: .
      dockerfile: Containerfile
    entrypoint: [aurora, key, new, --file, /var/lib/aurora-keys/cluster.key]
    network_mode: none
    healthcheck:
      disable: true
    volumes: [keys:/var/lib/aurora-keys]

  node-1:
    <<: *node
    hostname: node-1
    ports: ["127.0.0.1:4780:4780"]
    volumes: [keys:/var/lib/aurora-keys:ro, node-1:/var/lib/aurora]

  node-2:
    <<: *node
    hostname: node-2
    ports: ["127.0.0.1:4781:4780"]
    volumes: [keys:/var/lib/aurora-keys:ro, node-2:/var/lib/aurora]

  node-3:
    <<: *node
    hostname: node-3
    ports: ["127.0.0.1:4782:4780"]
    volumes: [keys:/var/lib/aurora-keys:ro, node-3:/var/lib/aurora]

  # The profile `dns`: CoreDNS, which forwards names such as web.aurora to a node of its own.
  resolver-node:
    <<: *node
    profiles: [dns]
    hostname: resolver-node
    networks: {default: {}, dns: {ipv4_address: 172.29.48.11}}
    volumes: [keys:/var/lib/aurora-keys:ro, resolver-node:/var/lib/aurora]

  resolver:
    profiles: [dns]
    image: coredns/coredns:1.12.1
    command: [-conf, /etc/coredns/Corefile]
    restart: unless-stopped
    volumes: [./deploy/compose/resolver.conf:/etc/coredns/Corefile:ro]
    networks: {default: {}, dns: {ipv4_address: 172.29.48.53}}
    read_only: true
    cap_drop: [ALL]
    cap_add: [NET_BIND_SERVICE]

  # An example service, which starts only if you name it; see docs/reference/containers.md.
  web:
    profiles: [example]
    image: localhost/aurora-web
    pull_policy: never
    build: deploy/compose/web
    restart: unless-stopped
    entrypoint: [aurora, run, --archetype, web, --port, "8080", --check, /index.html, --]
    command: [sh, -c, "hostname >/tmp/index.html && exec httpd -f -p 8080 -h /tmp"]
    environment:
      AURORA_NODE: node-1:4780,node-2:4780,node-3:4780
      AURORA_API_KEY_FILE: /run/tokens/web
      AURORA_API_KEY: ${AURORA_API_KEY:-} # overrides the file, but cannot be replaced
    volumes: [web-token:/run/tokens:ro]
    user: "65534"
    stop_grace_period: 30s

  # Stores its input as the access token of `web`. Without input, it keeps the previous token.
  web-token:
    profiles: [token]
    image: docker.io/library/busybox
    command: [sh, -c, "read -r token && echo $$token >/run/tokens/web"]
    network_mode: none
    volumes: [web-token:/run/tokens]

# Neither `dns:` nor CoreDNS's `forward` accepts a host name, so the resolver needs fixed addresses.
# They have their own network, because a change to the default one makes Compose stop the nodes of
# a running stack, and leave them down if any other container is attached.
networks:
  dns:
    internal: true
    ipam:
      config:
        # Other containers get addresses from the upper half, so they cannot take a fixed one.
        - {subnet: 172.29.48.0/24, ip_range: 172.29.48.128/25}

volumes:
  keys:
  node-1:
  node-2:
  node-3:
  resolver-node:
  web-token:

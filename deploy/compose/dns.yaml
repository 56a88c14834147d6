# SPDX-License-Identifier: Apache-2.0
# dns.yaml - the resolver for Podman, under which the profile `dns` does not work
#
#   docker compose -f compose.yaml -f deploy/compose/dns.yaml up -d
#
# This file changes the default network, so every command for such a stack needs both -f options.
# The addresses are fixed, because neither `dns:` nor CoreDNS's `forward` accepts a host name.
services:
  dns:
    image: coredns/coredns:1.12.1
    command: [-conf, /etc/coredns/Corefile]
    restart: unless-stopped
    # Compose resolves this path from the directory of compose.yaml.
    volumes: [./deploy/compose/Corefile:/etc/coredns/Corefile:ro]
    networks: {default: {ipv4_address: 172.29.47.53}}
    read_only: true
    cap_drop: [ALL]
    cap_add: [NET_BIND_SERVICE]

  node-1:
    networks: {default: {ipv4_address: 172.29.47.11}}
  node-2:
    networks: {default: {ipv4_address: 172.29.47.12}}
  node-3:
    networks: {default: {ipv4_address: 172.29.47.13}}

networks:
  default:
    ipam:
      config:
        # Other containers get addresses from the upper half, so they cannot take a fixed one.
        - {subnet: 172.29.47.0/24, ip_range: 172.29.47.128/25}

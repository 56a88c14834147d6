# SPDX-License-Identifier: Apache-2.0
# dns.yaml - starts the service `dns` of compose.yaml without its profile; see docs/CONTAINERS.md
#
#   docker compose -f compose.yaml -f deploy/compose/dns.yaml up -d
#
# That is the same as `docker compose --profile dns up -d`.
services:
  dns:
    profiles: !reset []

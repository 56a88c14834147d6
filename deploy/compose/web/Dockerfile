# SPDX-License-Identifier: Apache-2.0
# Dockerfile - the image of the example service `web` in compose.yaml
FROM docker.io/library/busybox
COPY --from=localhost/aurora /usr/bin/aurora /usr/bin/

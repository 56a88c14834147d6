# SPDX-License-Identifier: Apache-2.0
# Containerfile - the image of an Aurora node; see docs/operate/docker.md
#
#   docker build -f Containerfile -t localhost/aurora .
#   podman build --format docker -t localhost/aurora .     (the default format drops HEALTHCHECK)
FROM docker.io/library/debian:bookworm-slim AS build
RUN apt-get update && apt-get install -y --no-install-recommends make ca-certificates
COPY . /source
RUN cd /source && make static INSTALL_PACKAGES=yes && packaging/image build /image

# `--target debian` builds a larger image with a shell and apt, and without the default variables.
FROM docker.io/library/debian:bookworm-slim AS debian
COPY --from=build /image/root/usr/ /usr/
COPY --from=build /image/root/etc/ssl/ /etc/ssl/
COPY --from=build /source/tools/aurora-wake /usr/bin/
COPY --from=build --chown=997:997 /image/writable/ /var/lib/
RUN echo aurora:x:997:997::/var/lib/aurora:/bin/sh >>/etc/passwd && echo aurora:x:997: >>/etc/group
USER 997
VOLUME /var/lib/aurora
EXPOSE 4747/udp 4780/tcp
ENTRYPOINT ["aurora-node", "--data", "/var/lib/aurora", "--http", "0.0.0.0:4780"]

FROM scratch
COPY --from=build /image/root/ /
# The user is a number, since Kubernetes' runAsNonRoot takes no name: the one that the package got
# in the images of 1.1.0, whose volumes belong to it.
COPY --from=build --chown=997:997 /image/writable/ /var/lib/
USER 997:997
# Other defaults are in the configuration file, because variables would override a user's own file.
ENV PATH=/usr/bin \
    AURORA_CONFIG=/usr/share/aurora/container.conf \
    AURORA_DATA=/var/lib/aurora \
    AURORA_DEFAULT_HTTP=0.0.0.0:4780
VOLUME /var/lib/aurora
# Gossip, the search on the local network, the HTTP API, DNS (with --dns) and STUN (with --stun).
EXPOSE 4747/udp 4747/tcp 4748/udp 4780/tcp 4753/udp 4753/tcp 3478/udp
HEALTHCHECK --interval=10s --timeout=5s --start-period=15s \
    CMD ["aurora", "status", "--wait", "--timeout", "3"]
LABEL org.opencontainers.image.title="Aurora" \
      org.opencontainers.image.description="WebRTC signalling and service discovery" \
      org.opencontainers.image.licenses="Apache-2.0"
ENTRYPOINT ["aurora-node"]

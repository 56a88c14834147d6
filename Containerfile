# SPDX-License-Identifier: Apache-2.0
# Containerfile - a node in a container: podman build -t aurora .   (or docker build -f Containerfile)
FROM debian:bookworm-slim AS build
RUN apt-get update && apt-get install -y --no-install-recommends make ca-certificates
COPY . /source
RUN cd /source && make deb INSTALL_PACKAGES=yes

FROM debian:bookworm-slim
COPY --from=build /source/build/deb/aurora_*.deb /source/build/deb/aurora-node_*.deb /tmp/
# The user is a number, since Kubernetes' runAsNonRoot takes no name: the one that the package got
# in the images of 1.1.0, whose volumes belong to it.
RUN groupadd --system --gid 997 aurora && \
    useradd --system --uid 997 --gid 997 --home-dir /var/lib/aurora --no-create-home aurora && \
    apt-get update && apt-get install -y --no-install-recommends /tmp/*.deb && \
    rm -rf /tmp/*.deb /var/lib/apt/lists/* /etc/aurora/keys && install -d -o aurora /var/lib/aurora
USER 997
VOLUME /var/lib/aurora
EXPOSE 4747/udp 4780/tcp
ENTRYPOINT ["aurora-node", "--data", "/var/lib/aurora", "--http", "0.0.0.0:4780"]

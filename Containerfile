# The image of Chainring. It runs a whole cluster with `up`, or one `node`, `router` or `coordinator`.
# docs/operations/containers.md explains how to build and run it.

# Debian 12 or 13.
ARG BASE=debian:bookworm-slim

# The compiler and CMake must be newer than Debian's, so `./dev` installs them with this program.
FROM mambaorg/micromamba:2 AS micromamba

# This stage depends only on three scripts, so a change of the sources does not install the compiler again.
FROM ${BASE} AS tools
COPY --from=micromamba /bin/micromamba /usr/local/bin/
COPY --from=micromamba /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
WORKDIR /src
COPY dev ./
COPY cmake/packages.sh cmake/toolchain.sh cmake/
RUN ./dev prepare
ENV PATH=/src/build/toolchain/bin:$PATH

FROM tools AS built
# `release` compiles once. `profiled` compiles twice, for profile-guided optimization.
ARG PRESET=release
COPY . ./
RUN case "$PRESET" in \
      release) option=--no-profile ;; \
      profiled) option= ;; \
      *) echo "PRESET must be release or profiled" >&2; exit 2 ;; \
    esac && \
    cmake --preset "$PRESET" -DBUILD_TESTING=OFF && \
    ./dev package $option

# `--build-context package=FOLDER` replaces this stage with a folder that has a package, and nothing is compiled.
FROM scratch AS package
COPY --from=built /src/build/package/*.deb /

# The image needs the program, its licences and its libraries. It does not need systemd or the units.
FROM ${BASE} AS unpacked
COPY --from=package /*.deb /chainring.deb
RUN dpkg-deb --extract /chainring.deb /files && \
    dpkg-deb --field /chainring.deb Depends | tr , '\n' | grep -v systemd | paste -s -d , >/libraries

FROM ${BASE}
COPY --from=unpacked /libraries /usr/share/doc/chainring/libraries
# OpenShift and others run an image with an arbitrary user in group 0.
RUN apt-get update -q && \
    DEBIAN_FRONTEND=noninteractive apt-get satisfy -q -y --no-install-recommends \
      "$(cat /usr/share/doc/chainring/libraries)" && \
    apt-get clean && rm -rf /var/lib/apt/lists/* && \
    groupadd --gid 10001 chainring && \
    useradd --uid 10001 --gid 10001 --no-log-init --home-dir /data --shell /usr/sbin/nologin chainring && \
    install -d -o 10001 -g 0 -m 0770 /data
COPY --from=unpacked /files/usr/share/doc/chainring/copyright /usr/share/doc/chainring/
COPY --from=unpacked /files/usr/bin/chainring /usr/bin/

LABEL org.opencontainers.image.title="Chainring" \
      org.opencontainers.image.description="A distributed cache that speaks the Redis protocol" \
      org.opencontainers.image.licenses="Apache-2.0"
ENV CHAINRING_CONTAINER=yes CHAINRING_DIR=/data CHAINRING_MAXMEMORY=auto CHAINRING_INITIAL_APPENDONLY=auto
USER 10001
WORKDIR /data
VOLUME /data
# The router and its dashboard.
EXPOSE 7379 8379
STOPSIGNAL SIGTERM
# A start may take long, because the nodes load their saved keys.
HEALTHCHECK --interval=5s --timeout=5s --start-period=5m --retries=3 CMD ["chainring", "health", "serving"]
ENTRYPOINT ["chainring"]
CMD ["up"]

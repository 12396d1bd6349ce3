# One peer of a Gossamer cluster. In a checkout:
#
#   docker build -f configs/container/Dockerfile -t gossamer .
#
# compose.yaml in this directory starts three peers.
FROM debian:12-slim AS build
WORKDIR /src
COPY . .
# Debian 12 has no GCC 16.
RUN apt-get update \
    && apt-get install -y --no-install-recommends make clang-22 \
    && make deps-build \
    && make CC=clang-22 tar \
    && mv build/tar/gossamer-* /gossamer

FROM debian:12-slim
# ACME, HTTPS backends and backups to S3 verify servers with the system's CA certificates.
RUN apt-get update \
    && apt-get install -y --no-install-recommends ca-certificates \
    && rm -rf /var/lib/apt/lists/*
COPY --from=build /gossamer/ /usr/local/
# Group 0 can write too, for platforms that assign a random user id.
RUN useradd --uid 10001 --gid 0 --home-dir /var/lib/gossamer gossamer \
    && install -d -o 10001 -g 0 -m 770 /var/lib/gossamer /run/gossamer /etc/gossamer \
    /var/lib/gossamer-backup
USER 10001
VOLUME /var/lib/gossamer
# Clients outside the container need a token (http.admin_token_file); see compose.yaml.
EXPOSE 7440/tcp 7440/udp 7480 7490 9000 8500 2379 8080 8443
ENV GOSSAMER_ADDR=unix:/run/gossamer/api.sock \
    GOSSAMER_HTTP__LISTEN=127.0.0.1:7480,unix:/run/gossamer/api.sock
HEALTHCHECK --interval=10s --start-period=60s CMD ["gossamer", "health"]
STOPSIGNAL SIGTERM
ENTRYPOINT ["gossamerd"]
CMD ["--data", "/var/lib/gossamer"]

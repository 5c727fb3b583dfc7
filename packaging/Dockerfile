# The image pgbastion:VERSION: Debian, the programs of PostgreSQL and pgbastion's package. See docs/container.md.
# Build it from the root of the source tree:
#   docker build -f packaging/Dockerfile -t pgbastion:1.3.0 .

FROM swift:6.3-bookworm AS build
RUN apt-get update -q && DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends make git
WORKDIR /source
COPY . .
RUN make deb RESULTS=/packages

FROM debian:bookworm-slim
COPY --from=build /packages/pgbastion_*.deb /packages/
# Nothing is started here, and there is no systemd: two small programs of it make users and directories.
RUN apt-get update -q \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends \
       systemd-standalone-sysusers systemd-standalone-tmpfiles postgresql postgresql-contrib ca-certificates tini /packages/*.deb \
    && rm -rf /var/lib/apt/lists/* /packages
VOLUME ["/var/lib/pgbastion"]
# Members, API, metrics, clients that write, clients that read.
EXPOSE 8300 8080 9090 5432 5433
USER postgres
# The first process of a container must take leave of those that lost their parent.
ENTRYPOINT ["/usr/bin/tini", "--", "/usr/bin/pgbastion"]
CMD ["serve"]
# As at a machine's shutdown: the daemon stops PostgreSQL cleanly. After SIGTERM it would be killed with the container.
STOPSIGNAL SIGPWR
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s --retries=3 CMD pgbastion health || exit 1

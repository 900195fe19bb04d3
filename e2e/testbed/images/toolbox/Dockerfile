# Every tool that the Makefile's recipes need, for machines that have Docker and little else.
ARG DOCKER_VERSION
FROM golang:1.26-bookworm AS go
FROM docker:${DOCKER_VERSION}-cli AS docker

FROM rust:1.95-bookworm
# apt's lists stay: they tell the testbed which mirror of Debian to read.
RUN apt-get update \
 && apt-get install -y --no-install-recommends \
    chromium curl default-jre-headless g++ iproute2 jq libevent-dev make maven npm openssl procps python3-pip shellcheck
# rustup brings what this file names.
COPY rust-toolchain.toml /
RUN cargo clippy --version && cargo fmt --version
COPY --from=go /usr/local/go /usr/local/go
COPY --from=docker /usr/local/bin/docker /usr/local/bin/docker
ENV PATH=$PATH:/usr/local/go/bin
# What the user can delete again.
ENV GOFLAGS=-modcacherw

# The operator's image, for those who have a Docker with a registry: docker build -f operator/Dockerfile .
#
# The same sources give the same image, so anybody can tell what is in a published one. Only BuildKit gives the image itself a
# date that does not change: --build-arg SOURCE_DATE_EPOCH=0. cargo-auditable puts the list of all crates into the program, where
# scanners of images find it. The CA certificates are for backups to a bucket.
FROM rust:1.95-bookworm AS build
RUN cargo install --locked cargo-auditable@0.7.1
WORKDIR /src
COPY . .
RUN target=$(rustc -vV | sed -n 's/^host: //p') \
 && RUSTFLAGS="-C target-feature=+crt-static" \
    cargo auditable build --locked --release --target "$target" -p mesoscloud-operator -p mesoscloud-marathon -p kubectl-mesos \
 && mkdir /programs \
 && cd "target/$target/release" \
 && cp mesoscloud-operator mesoscloud-marathon kubectl-mesos /programs \
 && cp --parents /etc/ssl/certs/ca-certificates.crt /programs \
 && find /programs -exec touch --date=@0 {} +

FROM scratch
COPY --from=build /programs/ /
USER 1000
ENTRYPOINT ["/mesoscloud-operator"]

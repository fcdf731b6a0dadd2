# From the root of the repository:
#
#   docker build -f examples/deploy/service.Containerfile -t crdt-service .

FROM rust:1.100-bookworm AS build
WORKDIR /source
COPY . .
RUN cargo build --release --locked -p service --bin service

FROM debian:bookworm-slim
COPY --from=build /source/target/release/service /usr/local/bin/service
USER 1000
ENTRYPOINT ["/usr/local/bin/service"]

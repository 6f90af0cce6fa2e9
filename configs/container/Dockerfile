# The image of `make image`, for those who have Docker but not Go. At the repository's root:
#
#   docker build -t quorate -f configs/container/Dockerfile .
ARG GO_IMAGE=golang:1.27

FROM --platform=$BUILDPLATFORM $GO_IMAGE AS build
ARG TARGETARCH
ARG VERSION
WORKDIR /src
COPY . .
RUN make image-root ARCH=$TARGETARCH ${VERSION:+VERSION=$VERSION}

FROM scratch
COPY --from=build /src/bin/image-root /
LABEL org.opencontainers.image.title="Quorate" \
      org.opencontainers.image.description="A Kafka-compatible broker whose consensus is a plugin" \
      org.opencontainers.image.licenses="Apache-2.0"
USER 1000:1000
ENV PATH=/usr/local/bin:/usr/bin QUORATE_CONTAINER=true
WORKDIR /tmp
VOLUME /var/lib/quorate
EXPOSE 9092 9644
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=5s --start-period=2m --retries=6 CMD ["/usr/bin/quorate", "probe"]
ENTRYPOINT ["/usr/bin/quorate-entrypoint"]
CMD ["serve"]

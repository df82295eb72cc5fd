# `make image` prepares out/image on the host: the static binary, CA certificates and, if the host has a static
# busybox, /bin/sh and its tools. Without busybox the image runs http jobs and programs that you add, but no
# job that needs a shell.
FROM scratch
COPY --chown=65532:65532 out/image/ /
USER 65532:65532
ENV PATH=/bin ORRERY_DATA_DIR=/data ORRERY_STOP=wait ORRERY_STOP_TIMEOUT=8s
VOLUME /data
# API, gossip, RPC between members. A remote worker opens none of them.
EXPOSE 8080 8946/tcp 8946/udp 6868
# Liveness only, using the address and certificate from the agent's configuration: a member that waits for a quorum
# is healthy. `orrery health` checks readiness.
HEALTHCHECK --interval=5s --timeout=3s --start-period=10s CMD ["/bin/orrery", "health", "--live", "--patience", "1s"]
ENTRYPOINT ["/bin/orrery"]
CMD ["agent"]

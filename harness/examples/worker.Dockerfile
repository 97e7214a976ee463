# The worker image for `ordalia campaign --on kubernetes`:
#
#     docker build --file worker.Dockerfile --tag REGISTRY/ordalia:TAG DIRECTORY
#
# Workers must run the same build as the submitter, so this copies DIRECTORY/ordalia instead of compiling it. `.ci/package` builds
# a static executable. To test your own system natively, set BASE to an image that contains the system and a shell.
ARG BASE=docker.io/library/debian:stable-slim
FROM ${BASE}
COPY ordalia /usr/local/bin/ordalia
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
USER 65534:65534
# A worker writes its runs to the working directory before it uploads them.
WORKDIR /tmp
ENTRYPOINT ["ordalia"]

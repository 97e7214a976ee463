# The image of the workers of `ordalia campaign --on kubernetes`:
#
#     docker build --file worker.Dockerfile --tag REGISTRY/ordalia:TAG DIRECTORY
#
# Workers must have the same build as the submitter, so this copies DIRECTORY/ordalia instead of compiling it. The executable of
# `.ci/package` is static. For real tests of your own system, pass an image that has it and a shell as BASE.
ARG BASE=docker.io/library/debian:stable-slim
FROM ${BASE}
COPY ordalia /usr/local/bin/ordalia
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
USER 65534:65534
# A worker writes its runs to the working directory before it uploads them.
WORKDIR /tmp
ENTRYPOINT ["ordalia"]

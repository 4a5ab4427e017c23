# The image of a node, in these stages:
#   poms      collects every module's pom.xml, which Maven needs before it builds any module
#   build     compiles on the builder's own platform (no emulation of Maven on Apple silicon)
#   jars      those of 'build'; or with JARS=prebuilt those of the workstation, and the two stages above do not run
#   runtime   links a Java runtime of just the modules we use, and trims the libraries, for the target platform
#   node      Debian, that runtime and the jars; no compiler, no package of its own, no root
ARG TARGETOS=linux
ARG TARGETARCH=amd64
ARG JDK_IMAGE=eclipse-temurin:25-jdk
ARG BASE_IMAGE=debian:bookworm-slim
ARG JARS=compiled

# This stage runs after every change, but its output, and so the cache of the next stage, changes only with a pom.
FROM --platform=$BUILDPLATFORM maven:3-eclipse-temurin-25 AS poms
RUN --mount=target=/context mkdir /poms && cd /context && find . -name pom.xml -exec cp --parents -t /poms {} +

# Maven runs npm. The JDK and Maven can be copied into another image; Node.js needs libraries of its own.
FROM --platform=$BUILDPLATFORM node:26-slim AS build
COPY --from=poms /opt/java/openjdk /opt/java/openjdk
COPY --from=poms /usr/share/maven /usr/share/maven
ENV JAVA_HOME=/opt/java/openjdk PATH=/usr/share/maven/bin:$PATH LANG=C.UTF-8
WORKDIR /src
ENV BUILD="mvn -B -ntp -q -Dmaven.test.skip=true package"
COPY --from=poms /poms ./
COPY .mvn .mvn
# One layer per group of modules, in dependency order: an update compiles only the layers from its change on.
COPY core/wire core/wire
RUN --mount=type=cache,target=/root/.m2 $BUILD -pl core/wire
COPY core core
COPY clients clients
RUN --mount=type=cache,target=/root/.m2 $BUILD -pl "$(echo core/*/pom.xml clients/*/pom.xml | tr ' ' ,)"
COPY server server
COPY profiles profiles
RUN --mount=type=cache,target=/root/.m2 $BUILD -am -pl "$(echo server/*/pom.xml | tr ' ' ,)"
COPY tools tools
COPY deploy/docker/jars.sh deploy/docker/
RUN --mount=type=cache,target=/root/.m2 $BUILD -am -pl tools/cli,tools/generators && sh deploy/docker/jars.sh

FROM scratch AS compiled
COPY --from=build /src/target/image /

FROM scratch AS prebuilt
COPY target/image/libraries /libraries
COPY target/image/dependencies.txt /
COPY target/image/protocol /protocol
COPY target/image/code /code

FROM $JARS AS jars

FROM --platform=$TARGETOS/$TARGETARCH $JDK_IMAGE AS runtime
COPY tools/devcluster/src/main/resources/jvm-options.env /jvm-options.env
COPY deploy/docker/runtime.sh /
COPY extensions /extensions
# The JDK's own archive is made with the native access that a node has: else each start logs errors about it.
RUN more=$(sh /runtime.sh modules /extensions) \
    && jlink --output /opt/jre --strip-java-debug-attributes --no-header-files --no-man-pages --compress zip-6 \
    --add-modules java.base,java.logging,java.management,java.naming,java.net.http,java.xml,jdk.httpserver,jdk.management,jdk.net,jdk.unsupported,jdk.jcmd,jdk.jfr$more \
    && . /jvm-options.env && /opt/jre/bin/java $jvm_archive_writer -Xshare:dump
COPY --from=jars /libraries /opt/sandstore
# BoringSSL where the JVM finds it even if /tmp is full, or may not hold programs, as with Compose.
RUN library=META-INF/native/libconscrypt_openjdk_jni-linux-$(uname -m | sed s/aarch64/aarch_64/).so \
    && cd /tmp && jar xf /opt/sandstore/conscrypt-*.jar "$library" && mv "$library" /opt/jre/lib
# The same for RocksDB. Its jar loses the 85 MB of libraries for other platforms.
RUN mkdir /tmp/rocksdb && cd /tmp/rocksdb && set -- /opt/sandstore/rocksdbjni-*.jar \
    && jar xf "$1" org "librocksdbjni-linux$(uname -m | sed 's/x86_64/64/; s/aarch64/-&/').so" \
    && mv ./*.so /opt/jre/lib && jar --create --date 2000-01-01T00:00:00Z --file "$1" org
RUN sh /runtime.sh libraries /opt/sandstore /extensions /opt/jre \
    && mkdir /opt/sandstore/extensions && find /extensions -maxdepth 1 -iname '*.jar' -exec install -m 644 -t /opt/sandstore/extensions {} +
# ENTRYPOINT cannot expand a variable, so it reads an argument file.
RUN . /jvm-options.env && echo "$jvm_image" >/opt/sandstore/jvm.options && chmod 644 /opt/sandstore/jvm.options

# The layers are in the order of how rarely they change, because a push sends those from the first change on.
FROM --platform=$TARGETOS/$TARGETARCH $BASE_IMAGE AS node
COPY --from=runtime /opt/jre /opt/jre
COPY --from=runtime /opt/sandstore /opt/sandstore
RUN --mount=source=deploy/docker/sbom.sh,target=/sbom/sbom.sh --mount=from=jars,source=/dependencies.txt,target=/sbom/dependencies.txt \
    sh /sbom/sbom.sh /sbom/dependencies.txt >/opt/sbom.cdx.json
COPY --from=jars /protocol /opt/sandstore
COPY --from=jars /code /opt/sandstore
# Checks three nodes and a gateway on loopback, and records the AOT cache from them.
RUN --mount=type=tmpfs,target=/tmp --mount=from=runtime,source=/jvm-options.env,target=/tmp/jvm-options.env \
    . /tmp/jvm-options.env && /opt/jre/bin/java $jvm_common $jvm_client_heap $jvm_short_lived -Dsandstore.log=ERROR \
      -cp /opt/sandstore/sandstore-cli-current.jar io.sandstore.cli.internal.training.AotCaches /opt/sandstore 3 --servers-only
# The commit that --version and 'make k8s-status' print.
ARG COMMIT
RUN echo "${COMMIT:-unknown}" >/opt/sandstore/commit
ARG BASE_IMAGE
ARG PROFILE
# The profile's parts, if it is not one of those that were copied.
ARG PROFILE_PARTS=
# The JVM decodes arguments and file names in the locale's encoding.
ENV SANDSTORE_PROFILE=$PROFILE SANDSTORE_PROFILE_PARTS=$PROFILE_PARTS LC_ALL=C.UTF-8
# 'make k8s-build' adds the version and the commit. No time: the same sources would be another image at each build.
LABEL io.sandstore.profile=$PROFILE io.sandstore.sbom=/opt/sbom.cdx.json org.opencontainers.image.title=sandstore-node \
  org.opencontainers.image.base.name=$BASE_IMAGE
USER 10001:10001
# Runs the smoke test on one node of the profile, which must start from the AOT cache. As with Compose, no library can
# be loaded from the JVM's temporary directory: /dev/shm is mounted noexec.
RUN --mount=type=tmpfs,target=/tmp /opt/jre/bin/java @/opt/sandstore/jvm.options -XX:AOTCache=/opt/sandstore/servers.aot \
      -XX:AOTMode=on -Djava.io.tmpdir=/dev/shm -Dsandstore.checkDirectory=/tmp \
      -cp "/opt/sandstore/sandstore-cli-current.jar:/opt/sandstore/extensions/*" \
      io.sandstore.cli.Main node --check-profile "$PROFILE" \
    || { echo "the profile $PROFILE does not work in the image; for modules and native libraries, see extensions/README.md"; exit 1; }
EXPOSE 9070 9080
# The heap and the buffers of jvm-options.env, with what a JVM takes besides, fit
# into 640 MiB. A profile that keeps blocks in memory takes SANDSTORE_MEMORY_MB more, which 'make
# k8s-deploy' adds to the pod's limit. For more than 256 of it, and for other sizes of a node, the
# deploy sets _JAVA_OPTIONS. docs/internals/profiling.md explains the other options.
ENTRYPOINT ["/opt/jre/bin/java", "@/opt/sandstore/jvm.options", "-XX:AOTCache=/opt/sandstore/servers.aot", \
  "-cp", "/opt/sandstore/sandstore-cli-current.jar:/opt/sandstore/extensions/*", "io.sandstore.cli.Main"]
CMD ["node"]

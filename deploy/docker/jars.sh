#!/bin/sh
# Finishes the jars that Maven has built, and sorts copies of them into target/image, one directory per layer of the image.
# Runs on the workstation or in the Dockerfile's stage 'build', with JAVA_HOME set.
set -eu
cd "$(dirname "$0")/../.."
lib=tools/cli/target/lib image=target/image

"$JAVA_HOME/bin/java" -XX:TieredStopAtLevel=1 -cp tools/generators/target/classes io.sandstore.cli.ClassFiles \
  $lib/picocli-*.jar $lib/bc*-jdk18on-*.jar $lib/org.eclipse.jgit-*.jar

rm -rf $image
mkdir -p $image/libraries $image/protocol $image/code
# With their times, so that Docker does not read unchanged files again.
cp -p $lib/*.jar $image/libraries
cp tools/cli/target/dependencies.txt $image
sed -n 's|.*<npm.package>\(.*\)<.*|pkg:npm/\1|p' core/web/pom.xml >>$image/dependencies.txt
mv $image/libraries/sandstore-wire-*.jar $image/protocol
# ENTRYPOINT cannot expand a pattern, so the main jar gets a name without the version.
mv $image/libraries/sandstore-cli-*.jar $image/code/sandstore-cli-current.jar
mv $image/libraries/sandstore-*.jar $image/code
chmod -R a+rX $image

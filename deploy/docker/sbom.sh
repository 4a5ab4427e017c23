#!/bin/sh
# sbom.sh DEPENDENCIES: prints the image's bill of materials in CycloneDX: the jars in this output of Maven's
# dependency:list, the npm packages that follow them, the Java runtime and Debian's packages.
set -eu

# A line has group:artifact:jar[:classifier]:version:scope. The list omits the module that it is about.
jars() {
  awk '$1 ~ /:jar:/ {
    n = split($1, part, ":")
    print "pkg:maven/" part[1] "/" part[2] "@" part[n - 1]
    if (part[1] == "io.sandstore") print "pkg:maven/io.sandstore/sandstore-cli@" part[n - 1]
  }' "$1"
}

echo '{"bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1,'
echo ' "metadata": {"component": {"type": "container", "name": "sandstore-node"}}, "components": ['
{
  jars "$1" | sort -u # Jars that differ only in their classifier are one package.
  grep '^pkg:npm/' "$1"
  sed -n 's|^JAVA_VERSION="\(.*\)"|pkg:generic/openjdk@\1|p' /opt/jre/release
  dpkg-query --show --showformat 'pkg:deb/debian/${Package}@${Version}\n'
} | awk -F'[/@]' '{
  url = $0
  gsub(/\+/, "%2B", url)
  printf "%s {\"type\": \"library\", \"name\": \"%s\", \"version\": \"%s\", \"purl\": \"%s\"}\n", (NR > 1 ? "," : " "), $(NF - 1), $NF, url
}'
echo ']}'

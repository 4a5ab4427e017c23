# Builds substitutes for the public base images, so that the tests need no remote registry.
# shellcheck shell=bash

base_image() {
  docker image inspect kube-lab/debian >/dev/null 2>&1 && return
  local rootfs=$KUBE_CACHE/rootfs-bookworm.tar
  if [ ! -f "$rootfs" ]; then
    say "making a Debian base image with debootstrap"
    rm -rf "$KUBE_CACHE/rootfs"
    debootstrap --variant=minbase --include=ca-certificates bookworm "$KUBE_CACHE/rootfs" >"$LOG/debootstrap.log" 2>&1 || die "debootstrap failed; see $LOG/debootstrap.log"
    cp -aL /etc/ssl/certs/. "$KUBE_CACHE/rootfs/etc/ssl/certs/" 2>/dev/null || true
    rm -rf "$KUBE_CACHE"/rootfs/var/cache/apt/archives/*.deb
    tar -C "$KUBE_CACHE/rootfs" -cf "$rootfs.new" . && mv "$rootfs.new" "$rootfs" && rm -rf "$KUBE_CACHE/rootfs"
  fi
  docker import "$rootfs" kube-lab/debian >/dev/null
}

make_image() { # NAME KIND
  local ctx jdk node
  ctx=$(mktemp -d)
  chmod 755 "$ctx"
  case $2 in
  debian) base_image && docker tag kube-lab/debian "$1" ;;
  etcd) # Like the official image, it has no shell.
    mkdir -p "$ctx/usr/local/bin"
    cp "$SERVERS"/etcd{,ctl,utl} "$ctx/usr/local/bin/"
    ldd "$SERVERS"/etcd{,ctl,utl} | grep -oE '/lib[^ ]*\.so[.0-9]*' | sort -u | xargs cp -L --parents -t "$ctx"
    tar -C "$ctx" -cf - . | docker import --change 'ENV PATH=/usr/local/bin' --change 'CMD ["/usr/local/bin/etcd"]' - "$1" >/dev/null ;;
  micromamba)
    base_image
    cp -L "$(command -v micromamba)" "$ctx/micromamba"
    printf 'FROM kube-lab/debian\nCOPY micromamba /usr/bin/\n' >"$ctx/Dockerfile"
    docker build -q -t "$1" "$ctx" >/dev/null ;;
  node)
    base_image
    node=$(realpath "$(type -P node)")
    mkdir -p "$ctx/root/usr/local/"{bin,lib}
    cp "$node" "$ctx/root/usr/local/bin/"
    ldd "$node" | awk '$1 ~ /^libatomic/ || ($3 ~ /^\// && $3 !~ /^(\/usr)?\/lib/) { print $3 }' | xargs -r cp -L -t "$ctx/root/usr/local/lib"
    cp -a "$(dirname "$(realpath "$(command -v npm)")")/.." "$ctx/root/usr/local/lib/npm"
    ln -s ../lib/npm/bin/npm-cli.js "$ctx/root/usr/local/bin/npm"
    printf 'FROM kube-lab/debian\nCOPY root /\nRUN ldconfig\nENV NODE_EXTRA_CA_CERTS=/etc/ssl/certs/ca-certificates.crt\n' >"$ctx/Dockerfile"
    docker build -q -t "$1" "$ctx" >/dev/null ;;
  jdk | maven)
    base_image
    jdk=$(find /usr/lib/jvm -maxdepth 1 -type d -name 'temurin-25*' -print -quit)
    [ -n "$jdk" ] || die "no JDK 25 under /usr/lib/jvm"
    cp -a "$jdk" "$ctx/jdk"
    rm -f "$ctx/jdk/lib/src.zip"
    printf 'FROM kube-lab/debian\nCOPY jdk /opt/java/openjdk\nENV JAVA_HOME=/opt/java/openjdk PATH=/opt/java/openjdk/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin\n' >"$ctx/Dockerfile"
    if [ "$2" = maven ]; then
      cp -aL "$(mvn -B --version | sed -n 's/^Maven home: //p')" "$ctx/maven"
      printf 'COPY maven /usr/share/maven\nRUN ln -s /usr/share/maven/bin/mvn /usr/bin/mvn\n' >>"$ctx/Dockerfile"
    fi
    docker build -q -t "$1" "$ctx" >/dev/null ;;
  *) die "an image's kind is debian, jdk, maven, node, micromamba or etcd: $1=$2" ;;
  esac
  rm -rf "$ctx"
  say "image $1 ($2) is ready"
}

# Prints the name under which the node finds an image in the local registry.
local_name() {
  case $1 in
  *[.:]*/* | localhost/*) echo "localhost:5000/${1#*/}" ;;
  */*) echo "localhost:5000/$1" ;;
  *) echo "localhost:5000/library/$1" ;;
  esac
}

# Tags each image with its name in Docker. The kinds debian and etcd are also pushed, for pods.
images() { # [NAME=debian|jdk|maven|node|micromamba|etcd ...]
  prepare
  docker_engine
  local pair name kind
  for pair in "$@"; do
    name=${pair%=*} kind=${pair##*=}
    docker image inspect "$name" >/dev/null 2>&1 || make_image "$name" "$kind"
    case $kind in debian | etcd) docker tag "$name" "$(local_name "$name")" && docker push -q "$(local_name "$name")" >/dev/null ;; esac
  done
}

# The manifests as they are applied, with a profile's settings and an environment's choices. Sourced.
# shellcheck shell=bash

# Sets manifests_sum: a checksum of what an update does not change. Comments mean nothing to a cluster, and
# configuration is compared by key.
find_manifests_sum() {
  local file
  manifests_sum=v2-$(for file in deploy/k8s/*.yaml "$overlay"/*.yaml; do
    [ -f "$file" ] || continue
    [ "$file" = deploy/k8s/configmap.yaml ] || sed -E -e '/^[[:space:]]*(#.*)?$/d' -e "s/[[:space:]]+#[^\"']*$//" "$file"
  done | cksum | tr -s ' ' '-')
}

# render INSTANCE IMAGE: the manifests as they are applied, in the folder that render_config names.
render() {
  local file etcd_image=${ETCD_IMAGE:-}
  find_manifests_sum
  render_config "$1"
  for file in deploy/k8s/*.yaml ${S3:+deploy/s3/gateway.yaml}; do
    [ "$file" != deploy/k8s/configmap.yaml ] || continue
    sed -e "s|$MARK: by-hand|$MARK: $1|" \
      -e "s|sandstore.io/manifests: by-hand|sandstore.io/manifests: \"$manifests_sum\", sandstore.io/choices: \"$choices\"|" \
      -e "s|image: sandstore-node:raft-latest|image: $2|" ${etcd_image:+-e "s|image: .*etcd.*|image: $etcd_image|"} \
      "$file" >"$rendered/${file##*/}"
  done
  fill_in_choices
  [ ! -f "$overlay/kustomization.yaml" ] || lay_over "$1"
}

fill_in_choices() {
  local set=statefulset-sandstore file pods port=", nodePort: $NODE_PORT" peer=.sandstore-headless:9070
  pods=$(all_pods)
  pods=${pods% }
  swap $set 'replicas: 3' "replicas: $REPLICAS"
  swap $set 'memory: 640Mi' "memory: ${pod_mb}Mi"
  swap $set 'cpu: 250m' "cpu: $((CPUS * 125))m"
  swap $set 'cpu: "2"' "cpu: \"$CPUS\""
  swap $set 'storage: 20Gi' "storage: ${CLAIM_GB}Gi"
  # The one variable that a JVM puts above its command line.
  [ -z "$java_options" ] || swap $set ' env:' "&\\"$'\n'"            - {name: _JAVA_OPTIONS, value: \"$java_options\"}"
  # The line of the third node's Secret, once more for each further node.
  awk -v nodes="$REPLICAS" '{ print } /name: sandstore-2-tls/ { for (i = 3; i < nodes; i++) { gsub(/sandstore-[0-9]/, "sandstore-" i); print } }' \
    "$rendered/$set.yaml" >"$scratch/swapped"
  mv "$scratch/swapped" "$rendered/$set.yaml"
  swap rbac 'sandstore-0, sandstore-1, sandstore-2' "${pods// /, }"
  [ "$NAMESPACE" = default ] || swap rbac 'namespace: default' "namespace: \"$NAMESPACE\""
  swap service-nodeport ', nodePort: 30080' "${port%, nodePort: any}"
  if [ "$STORAGE_CLASS" != "$OWN_CLASS" ]; then
    rm "$rendered/storageclass.yaml"
    for file in $set statefulset-etcd; do swap "$file" "$OWN_CLASS" "\"$STORAGE_CLASS\""; done
  fi
  if [ -n "$S3" ]; then
    swap gateway 'nodePort: 30900' "nodePort: $S3_PORT"
    swap gateway "sandstore-0$peer,sandstore-1$peer,sandstore-2$peer" "${pods// /$peer,}$peer"
  fi
}

# swap MANIFEST FROM TO: a choice must not get lost because somebody edited its place.
swap() {
  local file=$rendered/$1.yaml
  [ "$2" != "$3" ] || return 0
  grep -qF "$2" "$file" || die "$1.yaml no longer contains '$2', so it cannot be changed to '$3'" \
    "revert that edit and set the variable instead: see docs/operations/kubernetes.md, Environments"
  sed "s|$2|$3|" "$file" >"$scratch/swapped"
  mv "$scratch/swapped" "$file"
}

# lay_over INSTANCE: the environment's overlay, over all but the ConfigMap and the gateway. The StatefulSets keep
# their files, because the deploy starts one after the other.
lay_over() {
  local file apis policy=policy/v1 copy=$scratch/overlay
  ask apis api-versions
  grep -qx $policy <<<"$apis" || policy=policy/v1beta1
  mkdir "$copy"
  for file in "$overlay"/*.yaml; do
    sed -e "s|$MARK: by-hand|$MARK: $1|" -e "s|\[CLIENTS]|[$CLIENTS]|" -e "s|^apiVersion: policy/v1\$|apiVersion: $policy|" \
      "$file" >"$copy/${file##*/}"
  done
  for file in "$rendered"/*.yaml; do
    case $file in */configmap.yaml | */gateway.yaml) continue ;; esac
    cat "$file" && say --- && rm "$file"
  done >"$copy/base.yaml"
  kubectl --context="$KUBE_CONTEXT" kustomize "$copy" >"$scratch/laid" 2>"$scratch/words" ||
    die "kubectl cannot apply the overlay $overlay to deploy/k8s" "$(cat "$scratch/words")"
  say --- | cat "$scratch/laid" - | awk -v into="$rendered" '
    /^kind:/ { kind = $2 }
    /^  name:/ { name = $2 }
    $0 != "---" { text = text $0 "\n"; next }
    { file = kind != "StatefulSet" ? "others" : name == "sandstore" ? "statefulset-sandstore" : "statefulset-etcd"
      printf "---\n%s", text >(into "/" file ".yaml"); text = "" }'
}

# render_config INSTANCE: sets rendered to a folder that has the ConfigMap and nothing else.
render_config() {
  rendered=target/k8s/rendered/$NAMESPACE
  rm -rf "$rendered"
  mkdir -p "$rendered"
  # What stands last in the ConfigMap is the standard profile's: another one has other keys.
  printf '%s\n' "$settings" | awk '
    NR == FNR { if (i = index($0, "=")) { key = substr($0, 1, i - 1); value[key] = substr($0, i + 1); keys[++n] = key }; next }
    /^  # Of the profile/ { own = 1 }
    match($0, /^  SANDSTORE_[A-Z0-9_]*:/) {
      key = substr($0, 3, RLENGTH - 3)
      if (key in value) { printf "  %s: \"%s\"\n", key, value[key]; there[key] = 1 } else if (!own) print
      next
    }
    { print }
    END { for (i = 1; i <= n; i++) if (!(keys[i] in there)) printf "  %s: \"%s\"\n", keys[i], value[keys[i]] }
    ' - deploy/k8s/configmap.yaml | sed "s|$MARK: by-hand|$MARK: $1|" >"$rendered/configmap.yaml"
}

wants_ssd_node() { grep -q nodeAffinity "$rendered/statefulset-sandstore.yaml"; }

# Sets etcd_image: what the rendered manifest of etcd runs.
find_etcd_image() { etcd_image=$(sed -n 's/^ *image: *//p' "$rendered/statefulset-etcd.yaml"); }

# config_of FILE: its data as sorted KEY=VALUE lines.
config_of() { awk 'match($0, /^  SANDSTORE_[A-Z0-9_]*:/) { v = substr($0, RLENGTH + 2); gsub(/^"|"$/, "", v); print substr($0, 3, RLENGTH - 3) "=" v }' "$1" | sort; }

# The manifests as they are applied, with a profile's settings and an environment's choices. Sourced.
# shellcheck shell=bash
source "$flows/sockets.sh"

# Sets manifests_sum: a checksum of what an update does not change. Comments mean nothing to a cluster, and
# configuration is compared by key. A release that changes the manifests raises the version here and in update.sh, so
# that it can update older deployments.
find_manifests_sum() {
  local file
  manifests_sum=v5-$(for file in deploy/k8s/*.yaml "$overlay"/*.yaml; do
    [ -f "$file" ] || continue
    [ "$file" = deploy/k8s/configmap.yaml ] || sed -E -e '/^[[:space:]]*(#.*)?$/d' -e "s/[[:space:]]+#[^\"']*$//" "$file"
  done | cksum | tr -s ' ' '-')
}

render_into='' # another folder than the namespace's

# render INSTANCE IMAGE: the manifests as the deploy applies them. Sets rendered to their folder.
render() {
  local apis beta=''
  ask apis api-versions
  grep -qx policy/v1 <<<"$apis" || beta=yes # Kubernetes 1.20
  choose_sockets
  render_manifests "$1" "$2" --nodes="$REPLICAS" ${beta:+--beta-apis} ${shares_sockets:+--sockets}
}

# render_manifests INSTANCE IMAGE OPTION...: the same without contacting the cluster.
render_manifests() {
  local copy='' port=${NODE_PORT#any}
  rendered=${render_into:-target/k8s/rendered/$NAMESPACE}
  find_manifests_sum
  if [ -f "$overlay/kustomization.yaml" ]; then
    copy=$rendered.overlay
    rm -rf "$copy"
    mkdir -p "$copy"
    cp "$overlay"/*.yaml "$copy"
  fi
  edit_manifests "$1" render --image="$2" --etcd-image="${ETCD_IMAGE:-}" --pull-secret="$PULL_SECRET" \
    --checksum="$manifests_sum" --choices="$choices" --founders="$REPLICAS" --prepared="$prepared_nodes" \
    --memory-mb="$pod_mb" --java-options="$java_options" --cpus="$CPUS" --claim-gb="$CLAIM_GB" \
    --storage-class="$STORAGE_CLASS" --clients="$CLIENTS" ${DISKS:+"--disks=$disk_setting"} ${disk_claims:+"--disk-claims=${disk_claims// /,}"} \
    ${port:+"--node-port=$port"} ${S3:+"--s3-port=$S3_PORT"} \
    ${S3:+"--https-hosts=$https_hosts"} ${copy:+"--overlay=$copy"} "${@:3}"
  [ -n "$copy" ] || return 0
  lay_over "$copy"
  rm -r "$copy"
}

# render_config INSTANCE: sets rendered to a folder that has only the ConfigMap, named by its checksum.
render_config() { edit_manifests "$1" config; }

# edit_manifests INSTANCE SUBCOMMAND OPTION...: all edits of one step, in one JVM.
edit_manifests() {
  rendered=${render_into:-target/k8s/rendered/$NAMESPACE}
  rm -rf "$rendered"
  mkdir -p "$rendered"
  "${offline_sandstore[@]}" manifests "${@:2}" --from=deploy --into="$rendered" --instance="$1" --settings="$settings" 2>"$scratch/words" ||
    die "cannot render the manifests" "$(cat "$scratch/words")" \
      "if you edited them, revert that and set the variable instead: see docs/reference/kubernetes.md, Environments"
}

# lay_over OVERLAY: applies it to deploy/k8s without the ConfigMap. The StatefulSets keep their files, because the
# deploy starts one after the other.
lay_over() {
  local file copy=$1
  for file in "$rendered"/*.yaml; do
    case $file in */configmap.yaml | */certificates.yaml | */setup.yaml | */gateway.yaml) continue ;; esac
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

wants_ssd_node() { grep -q nodeAffinity "$rendered/statefulset-sandstore.yaml"; }

# Sets etcd_image: what the rendered manifest of etcd runs.
find_etcd_image() { etcd_image=$(sed -n 's/^ *image: *//p' "$rendered/statefulset-etcd.yaml" | tr -d '"'); }

# config_of FILE: its data as sorted KEY=VALUE lines.
config_of() { awk 'match($0, /^  SANDSTORE_[A-Z0-9_]*:/) { v = substr($0, RLENGTH + 2); gsub(/^"|"$/, "", v); print substr($0, 3, RLENGTH - 3) "=" v }' "$1" | sort; }

# What can be known before the first byte is deleted. Sourced by the deploy.
# shellcheck shell=bash
source "$flows/probe.sh"

preflight() {
  local file
  doing="validating the manifests"
  if wants_ssd_node; then require_ssd_node; fi
  require_rights
  require_pull_secret
  refuse_foreign
  find_backups
  require_removable_chart
  # They would be taken for the user's own certificates, and then be deleted.
  [ -z "$issued" ] || die "cert-manager issued these Secrets for a Helm release; nothing was deleted" "$issued" \
    "delete the release and its data first: make k8s-destroy"
  refuse_taken_port NODE_PORT
  [ -z "$S3" ] || refuse_taken_port S3_PORT
  for file in "$rendered"/*.yaml; do dry_run "$file"; done
  dry_run_pods statefulset-etcd
  dry_run_pods statefulset-sandstore
  prepare_secrets
  require_quota
  try_pull
}

prepare_secrets() {
  : >"$scratch/secrets.yaml"
  find_brought
  if [ -n "$brought" ]; then
    require_usable_secrets
    rm "$rendered/certificates.yaml" # their issuer renews them
    say "using your own certificates:$brought"
    return 0
  fi
  make_authorities
  render_secrets "$instance"
  dry_run "$scratch/secrets.yaml"
}

# The rights that no dry run exercises.
require_rights() {
  local resource denied
  {
    access_review create pods/exec etcd-cluster-0
    access_review get pods/proxy sandstore-0:9080
    access_review get secrets sandstore-client-tls
    for resource in pods persistentvolumeclaims services configmaps serviceaccounts statefulsets.apps cronjobs.batch; do
      access_review delete $resource ''
    done
  } >"$scratch/rights.yaml"
  ask denied create --validate=false -f "$scratch/rights.yaml" -o 'jsonpath={.status.allowed} {.spec.resourceAttributes.verb} {.spec.resourceAttributes.resource}/{.spec.resourceAttributes.subresource}{"\n"}'
  denied=$(sed -n 's|/$||; s/^false /  /p' <<<"$denied")
  [ -z "$denied" ] || die "your Kubernetes user lacks rights in namespace $NAMESPACE; nothing was deleted" "it must be allowed to:" "$denied"
}

access_review() { # VERB RESOURCE[.GROUP][/SUBRESOURCE] NAME
  local resource subresource group
  IFS=/ read -r resource subresource <<<"$2"
  IFS=. read -r resource group <<<"$resource"
  cat <<YAML
---
apiVersion: authorization.k8s.io/v1
kind: SelfSubjectAccessReview
spec:
  resourceAttributes: {namespace: "$NAMESPACE", verb: $1, group: "$group", resource: $resource, subresource: "$subresource", name: "$3"}
YAML
}

require_pull_secret() {
  local type
  [ -n "$PULL_SECRET" ] || return 0
  ask type get secret "$PULL_SECRET" --ignore-not-found -o 'jsonpath={.type}'
  [[ $type = kubernetes.io/docker* ]] || die "PULL_SECRET: namespace $NAMESPACE has no registry Secret '$PULL_SECRET'; nothing was deleted" \
    "create it: $kube_words create secret docker-registry $PULL_SECRET --docker-server=... --docker-username=... --docker-password=..."
}

require_architecture() {
  local found
  [ -z "$ALLOW_LOCAL_CLUSTER" ] || return 0 # Docker Desktop emulates the other one
  ask found get nodes -o 'jsonpath={.items[*].status.nodeInfo.architecture}'
  [[ $found =~ ${ARCH/,/|} ]] || die "the image is for $ARCH, and the cluster's machines are: $found" \
    "build and deploy with ARCH=${found%% *}"
}

refuse_foreign() {
  find_foreign
  [ -z "$foreign" ] || die "objects with Sand Store's names exist, but no deploy created them (no label $MARK)" \
    "$foreign" "they block the deploy. If one is yours, label it, and the next deploy or destroy removes it:" \
    "$kube_words label <kind>/<name> app=sandstore $MARK=adopted"
}

refuse_taken_port() { # VARIABLE
  local services taken
  ask services get services --all-namespaces -o "jsonpath={range .items[*]}{.metadata.namespace}/{.metadata.name}|{.metadata.labels.app}|{.metadata.labels.sandstore\\.io/instance}|{.spec.ports[*].nodePort} {\"\\n\"}{end}"
  taken=$(printf '%s\n' "$services" | awk -F'|' -v port=" ${!1} " -v here="$NAMESPACE/" '
    index(" " $4 " ", port) && !(index($1, here) == 1 && $2 == "sandstore" && $3 != "") { print $1 }')
  [ -z "$taken" ] || die "port ${!1} of the nodes belongs to another Service: $taken" \
    "change that Service's nodePort, or set $1=<port>"
}

# dry_run FILE: would the API server take it? Under other names, so that what is there now, and is
# destroyed afterwards, is not compared with it.
dry_run() {
  sed -e 's/^  name: .*/&-dry-run/' -e "s/, nodePort: [0-9]*//" -e '/^ *nodePort:/d' "$1" >"$scratch/dry-run.yaml"
  call create --dry-run=server -f "$scratch/dry-run.yaml" -o name ||
    excused || die "the cluster rejected $1 in a dry run; nothing was deleted" "$refusal"
}

# A quota that is full of what the destroy removes is no reason; require_quota has reckoned with that.
excused() {
  case $refusal in *'exceeded quota'*) ;; *) return 1 ;; esac
  find_ours pods,pvc
  [ -n "$ours" ]
}

# dry_run_pods NAME: a StatefulSet is taken whatever becomes of its pods and claims. Limit ranges, quotas and pod
# security speak of these.
dry_run_pods() {
  local spec labels claims claim name volume=''
  read_template "$1" .spec.template.spec && spec=$answer
  read_template "$1" .spec.template.metadata.labels && labels=$answer
  read_template "$1" '.spec.volumeClaimTemplates[*].spec' && claims=$answer
  read_template "$1" '.spec.volumeClaimTemplates[*].metadata.name'
  for name in $answer; do volume=$volume${volume:+,}'{"name":"'$name'","emptyDir":{}}'; done
  # The claims' volumes come with the StatefulSet, and the account with the deploy.
  spec=$(printf '%s' "$spec" | sed 's/"serviceAccountName":"[^"]*",*//')
  case $spec in
  *'"volumes":['*) spec=${spec/'"volumes":['/'"volumes":['"$volume",} ;;
  *) spec="{\"volumes\":[$volume],${spec#\{}" ;;
  esac
  try_taken "a pod of $1" '{"apiVersion":"v1","kind":"Pod","metadata":{"name":"sandstore-dry-run","labels":'"$labels"'},"spec":'"$spec"'}'
  read -ra claims <<<"$claims" # JSON without spaces
  for claim in "${claims[@]}"; do
    try_taken "a claim of $1" '{"apiVersion":"v1","kind":"PersistentVolumeClaim","metadata":{"name":"sandstore-dry-run","labels":'"$labels"'},"spec":'"$claim"'}'
  done
}

read_template() {
  call create --dry-run=client -f "$rendered/$1.yaml" -o "jsonpath={$2}" || die "kubectl cannot read $rendered/$1.yaml" "$refusal"
}

try_taken() { # WHAT JSON
  printf '%s\n' "$2" >"$scratch/dry-run.json"
  call create --dry-run=server -f "$scratch/dry-run.json" -o name ||
    excused || die "the cluster rejected $1 in a dry run; nothing was deleted" "$refusal"
}

# --- Quotas ---

# Would everything fit, once what is ours now is gone? A dry run asks for one pod at a time.
require_quota() {
  local quotas pods claims wanted short of='.spec.template.spec.containers[*].resources'
  ask quotas get resourcequota -o 'jsonpath={range .items[*]}{.metadata.name}|{.status.hard}|{.status.used}{"\n"}{end}'
  [ -n "$quotas" ] || return 0
  ask pods get pods -l "$OURS" -o 'jsonpath={range .items[*]}pod|{.spec.containers[*].resources.requests.cpu}|{.spec.containers[*].resources.requests.memory}|{.spec.containers[*].resources.limits.cpu}|{.spec.containers[*].resources.limits.memory}{"\n"}{end}'
  ask claims get pvc -l "$DATA_CLAIMS" -o 'jsonpath={range .items[*]}claim|{.spec.resources.requests.storage}{"\n"}{end}'
  ask wanted create --dry-run=client -f "$rendered" -o "jsonpath=wanted|{.spec.replicas}|{$of.requests.cpu}|{$of.requests.memory}|{$of.limits.cpu}|{$of.limits.memory}|{.spec.volumeClaimTemplates[*].spec.resources.requests.storage}|{.spec.resources.requests.storage}{\"\\n\"}"
  find_ours "$kinds"
  short=$({ printf '%s\n' "$pods" "$claims" "$wanted" && printf '%s\n' "$ours" | sed 's/^/object|/' && cat "$rendered"/*.yaml "$scratch/secrets.yaml" && printf 'quota|%s\n' "$quotas" | sed 's/^\([^q]\)/quota|\1/'; } | awk '
    function quantity(text,  number, unit) {
      number = text + 0
      unit = text
      sub(/^[0-9.]*/, "", unit)
      return number * (unit in factor ? factor[unit] : 1)
    }
    function add(sum, cpu, memory, limit_cpu, limit_memory) {
      sum["pods"]++; sum["count/pods"]++
      sum["requests.cpu"] += quantity(cpu); sum["requests.memory"] += quantity(memory)
      sum["limits.cpu"] += quantity(limit_cpu); sum["limits.memory"] += quantity(limit_memory)
    }
    function claim(sum, size) {
      sum["persistentvolumeclaims"]++; sum["count/persistentvolumeclaims"]++; sum["requests.storage"] += quantity(size)
    }
    function object(sum, kind, group) { # service, .apps
      sum["count/" kind "s" group]++
      if (kind == "service" || kind == "configmap" || kind == "secret") sum[kind "s"]++
    }
    BEGIN {
      factor["m"] = 0.001; factor["k"] = 1000; factor["M"] = 1e6; factor["G"] = 1e9; factor["T"] = 1e12
      factor["Ki"] = 1024; factor["Mi"] = 1024 * 1024; factor["Gi"] = 1024 * factor["Mi"]; factor["Ti"] = 1024 * factor["Gi"]
    }
    /^pod\|/ { split($0, p, "|"); add(goes, p[2], p[3], p[4], p[5]) }
    /^claim\|/ { split($0, p, "|"); claim(goes, p[2]) }
    /^object\|service\/sandstore-(client|s3)$/ { goes["services.nodeports"]++ }
    /^object\|[a-z]/ { split(substr($0, 8), p, "/"); group = p[1]; sub(/^[a-z]*/, "", group); object(goes, substr(p[1], 1, length(p[1]) - length(group)), group) }
    /^apiVersion:/ { group = $2 ~ /\// ? "." $2 : ""; sub(/\/.*/, "", group) }
    /^kind:/ && $2 != "PersistentVolumeClaim" { object(comes, tolower($2), group) }
    /^  type: (NodePort|LoadBalancer)/ { comes["services.nodeports"]++ }
    /^wanted\|/ {
      split($0, p, "|")
      if (p[8] != "") claim(comes, p[8])
      for (i = 0; i < p[2] + 0; i++) {
        add(comes, p[3], p[4], p[5], p[6])
        for (n = split(p[7], sizes, " "); n > 0; n--) claim(comes, sizes[n])
      }
    }
    /^quota\|/ {
      split($0, q, "|")
      hard = q[3]; gsub(/[{}"]/, "", hard); gsub(/[{}"]/, "", q[4])
      n = split(q[4], pairs, ","); for (i = 1; i <= n; i++) { split(pairs[i], pair, ":"); used[pair[1]] = quantity(pair[2]) }
      n = split(hard, pairs, ",")
      for (i = 1; i <= n; i++) {
        split(pairs[i], pair, ":"); key = pair[1]
        if (key == "cpu" || key == "memory") key = "requests." key
        if (!(key in comes)) continue
        if (used[pair[1]] - goes[key] + comes[key] > quantity(pair[2]) + 1e-6)
          printf "ResourceQuota %s: %s is limited to %s; others use %g, Sand Store needs %g\n", q[2], pair[1], pair[2], used[pair[1]] - goes[key], comes[key]
      }
    }')
  [ -z "$short" ] || die "the deployment would exceed a quota; nothing was deleted" "$short" \
    "see: $kube_words describe resourcequota" ${shares_sockets:+"SANDSTORE_SOCKET_DIR=off saves one claim of 1 GiB"}
}

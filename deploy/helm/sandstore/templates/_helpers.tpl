{{/* The labels by which the make flows recognize a deployment. Object names are fixed: one release per namespace. */}}
{{- define "sandstore.labels" -}}
app: sandstore, sandstore.io/instance: helm
{{- end }}

{{/* Not empty if lookups reach a cluster. They do not in 'helm template', and so not under Argo CD. */}}
{{- define "sandstore.connected" -}}
{{- if or (lookup "v1" "ServiceAccount" .Release.Namespace "default") (lookup "v1" "Namespace" "" "kube-system") }}true{{ end }}
{{- end }}

{{/* The number of nodes: the value, or else the deployed number, or else 3. */}}
{{- define "sandstore.replicas" -}}
{{- if .Values.replicas }}
{{- int .Values.replicas }}
{{- else }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace "sandstore" }}
{{- $recorded := dig "metadata" "annotations" "sandstore.io/nodes" "0" $live }}
{{- max $recorded (ternary (dig "spec" "replicas" 0 $live) 0 (not (include "sandstore.fixedSize" .))) | default 3 }}
{{- end }}
{{- end }}

{{/* Lines of NAME=VALUE, as YAML. */}}
{{- define "sandstore.variables" -}}
{{- regexReplaceAll "(?m)^(\\w+)=" . "${1}: " }}
{{- end }}

{{/* The sizes, as YAML: the values with the environment's defaults. */}}
{{- define "sandstore.sizes" -}}
{{- $defaults := include "sandstore.variables" (.Files.Get (printf "files/%s.env" .Values.environment)) | fromYaml }}
{{- $memory := include "sandstore.variables" (.Files.Get "files/memory.env") | fromYaml }}
memory: {{ toJson $memory }}
{{- $builtIn := include "sandstore.builtIn" . | fromYaml }}
{{- $inMemory := or $builtIn.blocksInMemory (and .Values.cacheMb (not $builtIn)) }}
{{- $node := .Values.nodeMb | default $defaults.NODE_MB | int }}
{{- $small := lt $node (int $memory.SMALL_BELOW_MB) }}
{{- $heap := sub $node (add (ternary $memory.SMALL_BUFFERS_MB $memory.BUFFERS_MB $small) $memory.JVM_MB (div $node $memory.JVM_DIVISOR)) }}
{{- $extra := max 0 (div (sub $heap $memory.LARGE_HEAP_MB) $memory.HEAP_MB_PER_BUFFER) }}
nodeMb: {{ $node }}
heapMb: {{ $heap }}
extraBuffers: {{ $extra }}
largeHeapOverheadMb: {{ if ge (int $heap) (int $memory.LARGE_HEAP_MB) }}{{ add $memory.COLLECTOR_MB (div $heap $memory.COLLECTOR_DIVISOR) (mul 4 $extra) }}{{ else }}0{{ end }}
cacheMb: {{ if $inMemory }}{{ .Values.cacheMb | default $defaults.CACHE_MB | default $memory.IMAGE_CACHE_MB | int }}{{ else }}0{{ end }}
{{- $metadata := dig "SANDSTORE_METADATA_MB" (int $builtIn.metadataMb) (default dict .Values.settings) }}
{{- if and $metadata (not (int $metadata)) }}{{ fail "settings.SANDSTORE_METADATA_MB must be a number of MiB, without a unit" }}{{ end }}
metadataMb: {{ if $metadata }}{{ add $metadata 64 }}{{ else }}0{{ end }}
cpus: {{ .Values.cpus | default $defaults.CPUS | int }}
claimGb: {{ .Values.claimGb | default $defaults.CLAIM_GB | int }}
storageClass: {{ .Values.storageClass | default "sandstore-local-ssd" | quote }}
nodePort: {{ .Values.nodePort | default (ternary "30080" "any" (and (eq .Release.Namespace "default") (ne .Values.environment "cloud"))) | quote }}
{{- end }}

{{/* The value "disks" as YAML: the claims that it adds, and the entries of the nodes' SANDSTORE_DISKS. */}}
{{- define "sandstore.disks" -}}
{{- $sizes := include "sandstore.sizes" . | fromYaml }}
{{- $claims := list }}
{{- $entries := list }}
{{- range .Values.disks }}
{{- $class := ternary (print .class "=") "" (not (empty .class)) }}
{{- if .data }}
{{- $entries = append $entries (print $class "data") }}
{{- else }}
{{- $claim := dict "name" (printf "disk-%d" (len $claims)) "storageClass" (.storageClass | default $sizes.storageClass) "claimGb" (.claimGb | default $sizes.claimGb | int) }}
{{- $claims = append $claims $claim }}
{{- $entries = append $entries (printf "%s/disks/%s:%dGiB" $class $claim.name $claim.claimGb) }}
{{- end }}
{{- end }}
claims: {{ toJson $claims }}
entries: {{ toJson $entries }}
{{- end }}

{{/* The storage classes of all claims, as a YAML list. */}}
{{- define "sandstore.storageClasses" -}}
{{- $classes := list (include "sandstore.sizes" . | fromYaml).storageClass }}
{{- range (include "sandstore.disks" . | fromYaml).claims }}{{ $classes = append $classes .storageClass }}{{ end }}
{{- uniq $classes | toJson }}
{{- end }}

{{/* The JVM options for sizes that the image's own do not fit; otherwise empty. Takes the sizes. */}}
{{- define "sandstore.javaOptions" -}}
{{- $node := int .nodeMb }}
{{- $memory := .memory }}
{{- $small := lt $node (int $memory.SMALL_BELOW_MB) }}
{{- if or (ne $node (int $memory.IMAGE_NODE_MB)) (gt (int .cacheMb) (int $memory.IMAGE_CACHE_MB)) -}}
-Xmx{{ int .heapMb }}m
{{- printf " -Xmn%dm -XX:MaxDirectMemorySize=%dm" (div $node $memory.YOUNG_DIVISOR) (add $memory.BUFFERS_MB (mul 4 .extraBuffers) .cacheMb) }}
{{- if $small }} {{ $memory.SMALL_OPTIONS }}{{ end }}
{{- if ge (int .heapMb) (int $memory.LARGE_HEAP_MB) }} {{ $memory.LARGE_OPTIONS }} -Dsandstore.extraBuffers={{ int .extraBuffers }}{{ end }}
{{- end }}
{{- end }}

{{/* The fields that all pods share. */}}
{{- define "sandstore.pod" -}}
tolerations:
  - {key: sandstore.io/storage, operator: Equal, value: ssd, effect: NoSchedule}
{{- with .Values.imagePullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "sandstore.restricted" -}}
{allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
{{- end }}

{{- define "sandstore.user" -}}
{runAsNonRoot: true, runAsUser: 10001, runAsGroup: 10001, seccompProfile: {type: RuntimeDefault}}
{{- end }}

{{/* Spreads a component's pods over machines, and over zones if there are any. Takes the component. */}}
{{- define "sandstore.spread" -}}
topologySpreadConstraints:
  - topologyKey: kubernetes.io/hostname
    maxSkew: 1
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {app: sandstore, component: {{ . }}}
  - topologyKey: topology.kubernetes.io/zone
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {app: sandstore, component: {{ . }}}
{{- end }}

{{/*
The value, or else the deployed profile, or else that of the volumes that an uninstall kept. Only an installation
that is known to be new gets large. The result is stored, because each lookup is a request.
*/}}
{{- define "sandstore.profile" -}}
{{- if not (or .Values.profile .resolvedProfile) }}
{{- $claim := lookup "v1" "PersistentVolumeClaim" .Release.Namespace "data-sandstore-0" }}
{{- $fits := and (eq .Values.environment "laptop") (ge (int (.Values.nodeMb | default 512)) 512) }}
{{- $default := ternary "large" "raft" (and $fits (not $claim) (ne (include "sandstore.connected" .) "")) }}
{{- $_ := set . "resolvedProfile" (include "sandstore.deployedProfile" . | default (dig "metadata" "annotations" "sandstore.io/profile" $default $claim)) }}
{{- end }}
{{- .Values.profile | default .resolvedProfile }}
{{- end }}

{{/* Not empty if the claims record that large was chosen by default. A claim template cannot change. */}}
{{- define "sandstore.claimProfile" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace "sandstore" }}
{{- range .spec.volumeClaimTemplates }}{{ dig "metadata" "annotations" "sandstore.io/profile" "" . }}{{ end }}
{{- else }}
{{- if and (not .Values.profile) (eq (include "sandstore.profile" .) "large") }}large{{ end }}
{{- end }}
{{- end }}

{{/* The profile without a suffix that sets the replicas per block, as in raft-r1. */}}
{{- define "sandstore.baseProfile" -}}
{{- regexReplaceAll "-r[123]$" (include "sandstore.profile" .) "" }}
{{- end }}

{{/* The profile's entry in files/profiles.yaml, as YAML. A custom profile has an empty one. */}}
{{- define "sandstore.builtIn" -}}
{{- get (.Files.Get "files/profiles.yaml" | fromYaml) (include "sandstore.baseProfile" .) | default dict | toYaml }}
{{- end }}

{{/* Not empty for the profiles whose members cannot change. */}}
{{- define "sandstore.fixedSize" -}}
{{- $builtIn := include "sandstore.builtIn" . | fromYaml }}
{{- if and $builtIn (not $builtIn.scales) }}true{{ end }}
{{- end }}

{{/* A digest of the nodes' pod template if replacing the pods loses the files; otherwise empty. */}}
{{- define "sandstore.volatilePods" -}}
{{- $profile := include "sandstore.profile" . }}
{{- $oneReplica := or (hasSuffix "-r1" $profile) (and (eq $profile (include "sandstore.baseProfile" .)) (include "sandstore.builtIn" . | fromYaml).oneReplica) }}
{{- if and (include "sandstore.sizes" . | fromYaml).cacheMb (or $oneReplica (eq (include "sandstore.replicas" .) "1")) }}
{{- include "sandstore.workload" (list . "nodes" (include "sandstore.nodePod" .)) | fromYaml | toJson | sha256sum }}
{{- end }}
{{- end }}

{{/* The number of nodes that bootstrap the cluster. Further ones join it. A custom profile may not support that. */}}
{{- define "sandstore.founders" -}}
{{- $most := ternary 3 7 (include "sandstore.builtIn" . | fromYaml | dig "scales" false) }}
{{- dig "data" "SANDSTORE_NODES" (min (include "sandstore.replicas" .) $most) (lookup "v1" "ConfigMap" .Release.Namespace "sandstore-config-helm") }}
{{- end }}

{{/* The number of nodes with a certificate. The pod template lists them, so scaling up to nine restarts no pod. */}}
{{- define "sandstore.prepared" -}}
{{- max 9 (include "sandstore.replicas" .) }}
{{- end }}

{{- define "sandstore.addresses" -}}
{{- range $i := until (include "sandstore.founders" . | int) }}{{ if $i }},{{ end }}sandstore-{{ $i }}.sandstore-headless:9070{{ end }}
{{- end }}

{{/* The Secret with the HTTPS certificate of "s3" or "nodes"; empty for plain HTTP. Takes the root and that name. */}}
{{- define "sandstore.httpsSecret" -}}
{{- $top := index . 0 }}
{{- $https := dig (index . 1) dict (default dict $top.Values.https) }}
{{- $exposed := and (eq (index . 1) "s3") $top.Values.s3.enabled (ne (include "sandstore.s3ServiceType" $top) "ClusterIP") }}
{{- if or $https.enabled (and $exposed (kindIs "invalid" $https.enabled)) }}{{ $https.secret | default "sandstore-https-tls" }}{{ end }}
{{- end }}

{{/* The hosts of the HTTPS certificate, separated by commas; empty if the chart need not provide one. */}}
{{- define "sandstore.httpsHosts" -}}
{{- if has "sandstore-https-tls" (list (include "sandstore.httpsSecret" (list . "s3")) (include "sandstore.httpsSecret" (list . "nodes"))) }}
{{- $hosts := list "localhost" "127.0.0.1" }}
{{- range list "sandstore-s3" "sandstore-headless" "*.sandstore-headless" }}
{{- $name := printf "%s.%s" . $.Release.Namespace }}
{{- $hosts = concat $hosts (list $name (printf "%s.svc" $name) (printf "%s.svc.cluster.local" $name)) }}
{{- end }}
{{- concat $hosts (list "sandstore-s3" "sandstore-headless") (default list (.Values.https).hosts) | uniq | join "," }}
{{- end }}
{{- end }}

{{/* The profile in the deployed StatefulSet; empty if there is none. */}}
{{- define "sandstore.deployedProfile" -}}
{{- $fixed := dig "metadata" "annotations" "sandstore.io/fixed" "" (lookup "apps/v1" "StatefulSet" .Release.Namespace "sandstore") }}
{{- regexFind "^profile=[^ ]*" $fixed | trimPrefix "profile=" }}
{{- end }}

{{/* Not empty if this upgrade changes to a profile with metadata in RocksDB. The nodes decide whether they can. */}}
{{- define "sandstore.changesProfile" -}}
{{- $deployed := include "sandstore.deployedProfile" . }}
{{- if and $deployed (ne $deployed (include "sandstore.profile" .)) (include "sandstore.sizes" . | fromYaml).metadataMb }}true{{ end }}
{{- end }}

{{/* The profile at installation. Old and new pods share the ConfigMap, so a later one is in the pod template. */}}
{{- define "sandstore.firstProfile" -}}
{{- dig "data" "SANDSTORE_PROFILE" (include "sandstore.profile" .) (lookup "v1" "ConfigMap" .Release.Namespace "sandstore-config-helm") }}
{{- end }}

{{/* The values that cannot change after the installation. */}}
{{- define "sandstore.fixed" -}}
{{- $sizes := include "sandstore.sizes" . | fromYaml -}}
profile={{ include "sandstore.profile" . }} environment={{ .Values.environment }}{{ if include "sandstore.fixedSize" . }} replicas={{ include "sandstore.replicas" . }}{{ end }} claimGb={{ $sizes.claimGb }} storageClass={{ $sizes.storageClass }} tls.mode={{ .Values.tls.mode }}
{{- end }}

{{/* The type of the gateways' Service. */}}
{{- define "sandstore.s3ServiceType" -}}
{{- $exposed := ternary "LoadBalancer" "NodePort" (eq .Values.environment "cloud") }}
{{- (.Values.s3.service).type | default (ternary $exposed "ClusterIP" (not (.Values.s3.ingress).enabled)) }}
{{- end }}

{{/* The variables by which a container reaches another object store. Takes s3.origin or backup.store. */}}
{{- define "sandstore.storeEnv" -}}
- {name: SANDSTORE_CERTS, value: /certs}
{{- with .endpoint }}
- {name: AWS_ENDPOINT_URL, value: {{ quote . }}}
{{- end }}
{{- with .region }}
- {name: AWS_REGION, value: {{ quote . }}}
{{- end }}
{{- if .caSecret }}
- {name: AWS_CA_BUNDLE, value: /origin-ca/ca.crt}
{{- end }}
{{- if .secret }}
{{- range list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" "AWS_SESSION_TOKEN" }}
- name: {{ . }}
  valueFrom:
    secretKeyRef: {name: {{ quote $.secret }}, key: {{ . }}, optional: {{ eq . "AWS_SESSION_TOKEN" }}}
{{- end }}
{{- end }}
{{- end }}

{{/* The fields that the CSI driver's two pods on each machine share. */}}
{{- define "sandstore.csiMachinePod" -}}
{{- $pod := include "sandstore.pod" . | fromYaml }}
{{- set $pod "tolerations" (list (dict "operator" "Exists")) | toYaml }}
nodeSelector: {{ merge (dict "kubernetes.io/os" "linux") (default dict .Values.csi.nodeSelector) | toJson }}
priorityClassName: system-node-critical
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {runAsUser: 0, runAsGroup: 0}
{{- end }}

{{/* The fields that the containers running 'sandstore csi' share. */}}
{{- define "sandstore.csiContainer" -}}
image: {{ quote .Values.image }}
env:
  - {name: SANDSTORE_CERTS, value: /certs}
  - {name: SANDSTORE_SEEDS, value: {{ include "sandstore.addresses" . | quote }}}
  - {name: _JAVA_OPTIONS, value: "-Xmx96m -XX:TieredStopAtLevel=1 -XX:-UseTransparentHugePages"}
  - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
resources:
  requests: {cpu: 50m, memory: 192Mi}
  limits: {memory: 384Mi}
{{- end }}

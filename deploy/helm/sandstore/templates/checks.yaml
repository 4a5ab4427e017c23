{{/* Rejects values that cannot work, before anything is changed. Renders no object. */}}
{{- $sizes := include "sandstore.sizes" . | fromYaml }}
{{- $cloud := eq .Values.environment "cloud" }}
{{- $wanted := include "sandstore.replicas" . | int }}

{{- if not .Values.image }}
  {{- fail "image is required: run 'make k8s-build', then add --set image=$(cat target/k8s/PROFILE.image)" }}
{{- end }}
{{- if and (include "sandstore.fixedSize" .) (or .Values.voters (gt $wanted 7)) }}
  {{- fail (printf "profile %s has fixed members: replicas must be at most 7, and voters cannot be set" (include "sandstore.profile" .)) }}
{{- end }}
{{- if gt (int .Values.voters) $wanted }}
  {{- fail (printf "voters=%v needs at least as many replicas, not %v" .Values.voters $wanted) }}
{{- end }}
{{- if and $sizes.metadataMb (lt (int $sizes.nodeMb) 512) }}
  {{- fail (printf "nodeMb must be at least 512 for profile %s, not %v: metadata in RocksDB needs heap for pending changes and row caches. Raise nodeMb, or choose another profile" (include "sandstore.profile" .) $sizes.nodeMb) }}
{{- end }}
{{- range list "SANDSTORE_ZONE" "SANDSTORE_HOST" }}
  {{- if hasKey (default dict $.Values.settings) . }}
    {{- fail (printf "settings.%s cannot be set: it comes from the pod's machine" .) }}
  {{- end }}
{{- end }}
{{- range $setting, $value := dict "SANDSTORE_CAPACITY_MB" "capacityGb" "SANDSTORE_EVICTION" "eviction" }}
  {{- if and (get $.Values $value) (hasKey (default dict $.Values.settings) $setting) }}
    {{- fail (printf "settings.%s and %s cannot both be set" $setting $value) }}
  {{- end }}
{{- end }}
{{- if hasKey (default dict .Values.settings) "SANDSTORE_DISKS" }}
  {{- fail "settings.SANDSTORE_DISKS cannot be set: use disks" }}
{{- end }}
{{- if and .Values.disks $sizes.cacheMb }}
  {{- fail (printf "disks has no effect: profile %s keeps its blocks in memory" (include "sandstore.profile" .)) }}
{{- end }}
{{- $hasData := false }}
{{- range .Values.disks }}
  {{- if and .data (or $hasData .storageClass .claimGb) }}
    {{- fail "disks can have one entry with data: true, and only its class: storageClass and claimGb at the top level describe that claim" }}
  {{- end }}
  {{- $hasData = or $hasData .data }}
{{- end }}
{{- if and $cloud (not (and .Values.storageClass .Values.clients)) }}
  {{- fail "environment cloud needs storageClass, and clients with the address ranges that may reach the load balancer" }}
{{- end }}
{{- if and (not $cloud) .Values.clients }}
  {{- fail "clients has no effect: only the environment cloud has a load balancer" }}
{{- end }}
{{- $s3Type := include "sandstore.s3ServiceType" . }}
{{- $service := default dict .Values.s3.service }}
{{- $ingress := default dict .Values.s3.ingress }}
{{- if and (not .Values.s3.enabled) (or .Values.s3.replicas (compact (values $service)) $ingress.enabled) }}
  {{- fail "s3.replicas, s3.service and s3.ingress have no effect: set s3.enabled=true" }}
{{- end }}
{{- if and (eq $s3Type "LoadBalancer") (not (or $service.clients .Values.clients)) }}
  {{- fail "s3.service.type=LoadBalancer needs s3.service.clients: the address ranges that may reach it" }}
{{- end }}
{{- if and $service.clients (ne $s3Type "LoadBalancer") }}
  {{- fail "s3.service.clients has no effect: set s3.service.type=LoadBalancer" }}
{{- end }}
{{- if and $ingress.enabled (not $ingress.host) }}
  {{- fail "s3.ingress.host is required: the name at which clients reach the gateways" }}
{{- end }}
{{- $backup := default dict .Values.backup }}
{{- $store := default dict $backup.store }}
{{- if $backup.enabled }}
  {{- if eq (not $backup.claim) (not $backup.url) }}
    {{- fail "backup needs one repository: set either backup.claim or backup.url" }}
  {{- end }}
  {{- if and $backup.url (not $store.secret) }}
    {{- fail "backup.url needs backup.store.secret: a Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY" }}
  {{- end }}
  {{- if and $backup.claim (compact (values $store)) }}
    {{- fail "backup.store has no effect: it belongs to backup.url" }}
  {{- end }}
{{- end }}
{{- if and .Values.s3.enabled (eq $s3Type "NodePort") (eq (toString .Values.s3.nodePort) $sizes.nodePort) }}
  {{- fail "s3.nodePort and nodePort must differ" }}
{{- end }}
{{- $origin := default dict .Values.s3.origin }}
{{- with .Values.s3 }}
  {{- if and (or .attach .bucketMode) (not .enabled) }}
    {{- fail "s3.attach and s3.bucketMode have no effect: set s3.enabled=true" }}
  {{- end }}
  {{- if not (or (kindIs "invalid" .bucketMode) (regexMatch "^0?7[0-7]{2}$" (toString .bucketMode))) }}
    {{- fail (printf "s3.bucketMode is '%v': expected an octal mode from 700 to 777, in quotes" .bucketMode) }}
  {{- end }}
  {{- if and (not .attach) (or (compact (values $origin)) .attachImmutable (not (kindIs "invalid" .attachTtl))) }}
    {{- fail "s3.origin, s3.attachTtl and s3.attachImmutable have no effect: set s3.attach" }}
  {{- end }}
{{- end }}
{{- $https := default dict .Values.https }}
{{- $ownHttps := list }}
{{- range $part := list "s3" "nodes" }}
  {{- $secret := dig $part "secret" "" $https }}
  {{- $enabled := include "sandstore.httpsSecret" (list $ $part) }}
  {{- if and $secret (not $enabled) }}
    {{- fail (printf "https.%s.secret has no effect: set https.%s.enabled=true" $part $part) }}
  {{- end }}
  {{- if eq $secret "sandstore-https-tls" }}
    {{- fail (printf "https.%s.secret cannot be sandstore-https-tls, which is the chart's own Secret" $part) }}
  {{- end }}
  {{- if and $enabled (not $secret) (eq $.Values.tls.mode "existing") }}
    {{- fail (printf "https.%s.secret is required with tls.mode=existing, unless https.%s.enabled=false" $part $part) }}
  {{- end }}
  {{- $ownHttps = append $ownHttps $secret }}
{{- end }}
{{- if and (dig "s3" "enabled" false $https) (not .Values.s3.enabled) }}
  {{- fail "https.s3.enabled has no effect: set s3.enabled=true" }}
{{- end }}
{{- if kindIs "invalid" ($https.s3).enabled }}
  {{- $knowsAddress := and (eq $s3Type "NodePort") (eq .Values.tls.mode "generate") }}
  {{- if and (eq (include "sandstore.httpsSecret" (list . "s3")) "sandstore-https-tls") (not $knowsAddress) (not $https.hosts) }}
    {{- fail "https.hosts is required: the names or addresses at which clients reach the gateways. For plain HTTP, set https.s3.enabled=false" }}
  {{- end }}
  {{- if and $ingress.enabled (not $ingress.tlsSecret) }}
    {{- fail "s3.ingress.tlsSecret is required. For plain HTTP, or if the controller has the certificate, set https.s3.enabled=false" }}
  {{- end }}
{{- end }}
{{- if and $https.hosts (not (include "sandstore.httpsHosts" .)) }}
  {{- fail "https.hosts has no effect: it needs https.s3.enabled or https.nodes.enabled without a secret" }}
{{- end }}
{{- range $name, $_ := .Values.settings }}
  {{- if regexMatch "^SANDSTORE_HTTP_(CERT|KEY)$" $name }}
    {{- fail (printf "settings.%s cannot be set: use https.nodes" $name) }}
  {{- end }}
  {{- if regexMatch "^SANDSTORE_(NAME|PROFILE.*|DATA_DIR|NODES|MEMBERS|DISCOVERY|SERVICE|ADDRESS|ETCD.*|CERTS|KEY_FILE|LISTEN|HTTP|POD_LABEL|MEMORY_MB|BUFFERS|HEAP)$" $name }}
    {{- fail (printf "settings.%s cannot be set: the chart derives it from profile, replicas, nodeMb and cacheMb" $name) }}
  {{- end }}
{{- end }}

{{- if eq .Values.tls.mode "cert-manager" }}
  {{- with .Values.tls.certManager }}
    {{- if or (not .issuer.name) (not .etcdIssuer.name) (deepEqual .issuer .etcdIssuer) }}
      {{- fail "tls.certManager.issuer and etcdIssuer must name two different CAs: with one, any client named root controls etcd" }}
    {{- end }}
  {{- end }}
{{- end }}

{{/* The rest needs a cluster: 'helm template' finds nothing. */}}
{{- if include "sandstore.connected" . }}
  {{- $needed := concat .Values.imagePullSecrets (compact $ownHttps) (compact (list $origin.secret $origin.caSecret (ternary .Values.s3.keysSecret "" .Values.s3.enabled))) }}
  {{- if $backup.enabled }}
    {{- $needed = concat $needed (compact (list $backup.keySecret $store.secret $store.caSecret)) }}
    {{- if and $backup.claim (not (lookup "v1" "PersistentVolumeClaim" .Release.Namespace $backup.claim)) }}
      {{- fail (printf "backup.claim: the claim %s does not exist in namespace %s" $backup.claim .Release.Namespace) }}
    {{- end }}
  {{- end }}
  {{- if eq .Values.tls.mode "existing" }}
    {{- $needed = concat $needed (list "sandstore-client-tls" "sandstore-etcd-tls" "etcd-cluster-tls") }}
    {{- range until $wanted }}{{ $needed = append $needed (printf "sandstore-%d-tls" .) }}{{ end }}
  {{- end }}
  {{- range $needed }}
    {{- if not (lookup "v1" "Secret" $.Release.Namespace .) }}
      {{- fail (printf "the Secret %s does not exist in namespace %s" . $.Release.Namespace) }}
    {{- end }}
  {{- end }}
  {{- range include "sandstore.storageClasses" . | fromYamlArray }}
    {{- if and (ne . "sandstore-local-ssd") (not (lookup "storage.k8s.io/v1" "StorageClass" "" .)) }}
      {{- fail (printf "the cluster has no StorageClass %s: see 'kubectl get storageclass'" .) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace "sandstore" }}
  {{- $fixed := include "sandstore.fixed" $ }}
  {{- $deployed := dig "metadata" "annotations" "sandstore.io/fixed" "" . }}
  {{- if include "sandstore.changesProfile" $ }}
    {{- $deployed = regexReplaceAll "^profile=[^ ]*" $deployed (print "profile=" (include "sandstore.profile" $)) }}
  {{- end }}
  {{- if and $deployed (ne $deployed $fixed) }}
    {{- fail (printf "the stored data depends on values that an upgrade cannot change. Deployed: %s. Requested: %s" $deployed $fixed) }}
  {{- end }}
  {{- $running := int .spec.replicas }}
  {{- $recorded := dig "metadata" "annotations" "sandstore.io/nodes" "0" . | int }}
  {{- if and $recorded (le $recorded $wanted) (gt $running $wanted) }}
    {{- fail (printf "the cluster was grown to %d nodes without Helm: upgrade with --set replicas=%d first" $running $running) }}
  {{- end }}
  {{- /* After a failure, --reuse-values takes the values of the last successful revision, which may have fewer nodes. */}}
  {{- if gt $recorded $wanted }}
    {{- $last := sub $.Release.Revision 1 }}
    {{- $record := printf "sh.helm.release.v1.%s.v%d" $.Release.Name $last }}
    {{- $status := or (lookup "v1" "Secret" $.Release.Namespace $record) (lookup "v1" "ConfigMap" $.Release.Namespace $record) | dig "metadata" "labels" "status" "deployed" }}
    {{- $draining := lookup "batch/v1" "Job" $.Release.Namespace "sandstore-drain" | dig "metadata" "annotations" "sandstore.io/nodes" "0" | int }}
    {{- if and (ne $status "deployed") (ne $draining $wanted) (ne (int64 $.Values.shrinkAfter) $last) }}
      {{- fail (printf "the cluster has %d nodes, and replicas=%d may be left over from before revision %d failed. To keep them, set replicas=%d. To shrink, add shrinkAfter=%d" $recorded $wanted $last $recorded $last) }}
    {{- end }}
  {{- end }}
  {{- if and $recorded (ne $recorded $wanted) (lt $wanted 3) }}
    {{- fail (printf "replicas can change only to 3 or more, not %d" $wanted) }}
  {{- end }}
  {{- $pods := include "sandstore.volatilePods" $ }}
  {{- if and $pods (ne $pods (dig "metadata" "annotations" "sandstore.io/pods" "" .)) (ne (int64 $.Values.dropDataInRevision) (int64 $.Release.Revision)) }}
    {{- fail (printf "this upgrade replaces the nodes, which loses all files: the cluster keeps one replica, in memory. To accept this, add --set dropDataInRevision=%d" $.Release.Revision) }}
  {{- end }}
  {{- /* Kubernetes stops the last pod first, whatever the state of the others. */}}
  {{- if and $deployed (eq .status.currentRevision .status.updateRevision) (gt (int (.status.readyReplicas | default 0)) 0) }}
    {{- range until (sub (min $wanted $running) 1 | int) }}
      {{- $ready := false }}
      {{- range dig "status" "conditions" list (lookup "v1" "Pod" $.Release.Namespace (printf "sandstore-%d" .)) }}
        {{- $ready = or $ready (and (eq .type "Ready") (eq .status "True")) }}
      {{- end }}
      {{- if not $ready }}
        {{- fail (printf "sandstore-%d is not ready, so replacing another pod could lose the quorum: upgrade when it is ready" .) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- with .Values.csi }}
  {{- if and .enabled (not (and .driverName .kubeletDir .className .inline .sidecars)) }}
    {{- fail "csi lacks its default values: upgrade with --reset-then-reuse-values instead of --reuse-values" }}
  {{- end }}
  {{- if and (compact (values (default dict .sidecars))) (or (not .enabled) (eq (toString .controller) "false")) }}
    {{- fail "csi.sidecars has no effect: set csi.enabled=true and csi.controller=true" }}
  {{- end }}
  {{- if and .enabled (gt (len (printf "%s/plugins_registry/%s.sock" .kubeletDir .driverName)) 106) }}
    {{- fail "csi.kubeletDir and csi.driverName are too long for a socket path: use at most 83 characters in total" }}
  {{- end }}
{{- end }}

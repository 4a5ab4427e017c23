# Generated from deploy/helm/sandstore by 'make k8s-generate', which overwrites edits.
# This account can access only Sand Store's own Secrets.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: sandstore-certificates
  labels: {app: sandstore, sandstore.io/instance: by-hand}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: sandstore-certificates
  labels: {app: sandstore, sandstore.io/instance: by-hand}
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames:
      - sandstore-authorities
      - sandstore-client-tls
      - sandstore-etcd-tls
      - etcd-cluster-tls
      - sandstore-s3
      - sandstore-0-tls
      - sandstore-1-tls
      - sandstore-2-tls
      - sandstore-3-tls
      - sandstore-4-tls
      - sandstore-5-tls
      - sandstore-6-tls
      - sandstore-7-tls
      - sandstore-8-tls
    verbs: [get, create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: sandstore-certificates
  labels: {app: sandstore, sandstore.io/instance: by-hand}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: sandstore-certificates}
subjects:
  - {kind: ServiceAccount, name: sandstore-certificates}
---
# Renews the certificates 90 days before they expire.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: sandstore-certificates
  labels: {app: sandstore, sandstore.io/instance: by-hand}
spec:
  schedule: "17 3 * * *"
  concurrencyPolicy: Replace
  successfulJobsHistoryLimit: 1
  jobTemplate:
    metadata:
      labels: {app: sandstore, sandstore.io/instance: by-hand}
    spec:
      backoffLimit: 3
      template:
        metadata:
          labels: {app: sandstore, sandstore.io/instance: by-hand, component: certificates}
        spec:
          serviceAccountName: sandstore-certificates
          automountServiceAccountToken: true
          enableServiceLinks: false
          restartPolicy: Never
          securityContext: {runAsNonRoot: true, runAsUser: 10001, runAsGroup: 10001, seccompProfile: {type: RuntimeDefault}}
          tolerations:
            - {key: sandstore.io/storage, operator: Equal, value: ssd, effect: NoSchedule}
          containers:
            - name: certificates
              image: sandstore-node:raft-latest
              args: [certs, maintain-secrets, --nodes=3, --max-nodes=9, --instance=by-hand, --etcd-prefix=/sandstore]
              resources:
                requests: {cpu: 50m, memory: 128Mi}
                limits: {cpu: "1", memory: 384Mi}
              securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
              volumeMounts:
                - {name: tmp, mountPath: /tmp}
          volumes:
            - name: tmp
              emptyDir: {medium: Memory, sizeLimit: 32Mi}

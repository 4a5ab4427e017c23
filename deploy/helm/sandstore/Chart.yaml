apiVersion: v2
name: sandstore
description: A distributed file store with a POSIX mount, an S3 gateway and a Java client
type: application
version: 0.5.0
appVersion: 0.5.0
kubeVersion: ">=1.25.0-0"

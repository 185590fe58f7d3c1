apiVersion: v2
name: kvorum
description: An etcd-compatible key-value store that scales and replaces lost members by itself
type: application
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.27.0-0"
keywords: [etcd, key-value, raft, database]

apiVersion: v2
name: campanile
description: Self-hosted chat on a cluster of equal nodes
type: application
version: 0.10.0
appVersion: "0.10.0"
kubeVersion: ">=1.27.0-0"
home: https://campanile.example
keywords: [chat, messaging]

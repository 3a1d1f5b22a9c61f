apiVersion: v2
name: synod
description: A coordination service that speaks ZooKeeper's protocol, with brokers that speak Kafka's
type: application
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.25.0-0"

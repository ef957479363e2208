apiVersion: v2
name: skaidb
description: A distributed SQL database for PostgreSQL clients
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.30.0-0"

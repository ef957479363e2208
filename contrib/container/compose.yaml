# Three storage nodes and a gateway on one machine; see doc/manual/containers.md.
name: skaidb

x-container: &container
  image: skaidb
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 30s
  user: "999:999"
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-healthcheck: &healthcheck
  interval: 5s
  timeout: 3s
  start_period: 5m

x-node: &node
  <<: *container
  command: [node]
  environment:
    SKAIDB_CLUSTER_KEY: ${SKAIDB_CLUSTER_KEY:?64 hexadecimal digits}
    SKAIDB_JOIN: node1:7433,node2:7433,node3:7433
    SKAIDB_STORAGE_NODES_PER_MACHINE: "3"
  tmpfs: ["/tmp:mode=1777", "/var/run/postgresql:mode=1777"]
  healthcheck:
    <<: *healthcheck
    test: [CMD, curl, -fsS, "http://127.0.0.1:7481/readyz"]

services:
  node1:
    <<: *node
    hostname: node1
    volumes: ["node1:/var/lib/postgresql/data"]
  node2:
    <<: *node
    hostname: node2
    volumes: ["node2:/var/lib/postgresql/data"]
  node3:
    <<: *node
    hostname: node3
    volumes: ["node3:/var/lib/postgresql/data"]

  gateway:
    <<: *container
    command: [gateway]
    environment:
      SKAIDB_CLUSTER_KEY: ${SKAIDB_CLUSTER_KEY:?64 hexadecimal digits}
      SKAIDB_SEEDS: node1:7433,node2:7433,node3:7433
      SKAIDB_CLUSTER_ID_FILE: /var/tmp/cluster.id
      POSTGRES_USER: ${POSTGRES_USER:-postgres}
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?a password for the superuser}
      POSTGRES_DB: ${POSTGRES_DB:-}
    ports: ["127.0.0.1:5432:5432"]
    tmpfs: ["/tmp:mode=1777", "/var/run/postgresql:mode=1777"]
    volumes:
      - /var/tmp # for sorts and transactions that exceed memory
      - ./initdb.d:/docker-entrypoint-initdb.d:ro
    healthcheck:
      <<: *healthcheck
      test: [CMD, curl, -fsS, "http://127.0.0.1:7480/readyz"]

volumes:
  node1:
  node2:
  node3:

# See doc/manual/kubernetes.md. The names of all objects start with the release's name,
# which is written as RELEASE here.

image: skaidb
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# The secret with the keys cluster.key and password. The default is RELEASE.
secretName: ""
# The config map with the setup scripts, if it exists. The default is RELEASE-initdb.
initdbConfigMap: ""

# Options of nodes and gateways, such as {s3.endpoint: "https://s3.example.com"}.
# Like nodes.settings and gateways.settings, they override ALTER SYSTEM. An unknown
# name is an error.
settings: {}
# Further volumes of all pods, such as a shared directory for the archive, or the files
# that settings name.
volumes: []
volumeMounts: []

nodes:
  # At least 3. With 0, all nodes stop and keep their volumes.
  replicas: 3
  # The controller may use the claims of this many nodes, and no other claims.
  maxReplicas: 32
  # These two cannot change after the installation.
  storage: 50Gi
  storageClassName: ""
  # Requires a machine for each node, and an even spread over the zones.
  spread: true
  # An update continues when the last replaced pod has been ready for this long.
  minReadySeconds: 30
  # The cache follows the memory limit.
  resources:
    requests: {cpu: "1", memory: 4Gi}
    limits: {memory: 4Gi}
  settings: {}
  # Further variables, such as POSTGRES_INITDB_ARGS.
  env: []
  # Fields that are merged into the pod, such as affinity, tolerations or
  # serviceAccountName. The restore job gets them too.
  podSpec: {}

gateways:
  replicas: 2
  service: {type: ClusterIP, annotations: {}}
  # The rule file. The first line lets "kubectl exec" log in as postgres.
  # tls.clients decides whether the others must use TLS.
  hba: |
    local all all     peer
    host  all all all scram-sha-256
  resources:
    requests: {cpu: 500m, memory: 2Gi}
    limits: {memory: 2Gi}
  settings:
    superuser_reserved_connections: 3
    # The time that the service takes to drop a stopping gateway.
    drain_delay: 5s
  # Further variables, such as POSTGRES_USER and POSTGRES_DB.
  env: []
  podSpec: {}

controller:
  # Refuses changes of the StatefulSet's replicas by anyone else. The admission policy
  # belongs to no namespace, so installing it needs a cluster administrator.
  guardReplicas: true
  # Lets updates stop a node although some tables have fewer than three replicas.
  # Those tables are then unavailable until the node is back.
  interruptUnprotectedTables: false
  # The superuser that the controller logs in as, through a gateway of its own.
  role: postgres
  intervalSeconds: 5
  resources:
    requests: {cpu: 50m, memory: 256Mi}
    limits: {memory: 1Gi}
  # A serviceAccountName here gets the controller's rights.
  podSpec: {}

tls:
  # The secret with the keys tls.crt, tls.key and ca.crt. The default is RELEASE-tls.
  secretName: ""
  # "optional" also admits plaintext, for a cluster that is switching to TLS.
  cluster: required
  clients: required

# Lets only this release's pods reach the nodes, and monitoring.from their HTTP port.
networkPolicy: true

monitoring:
  # The secret whose key "password" the role skaidb_monitor gets, if the secret exists.
  # The default is RELEASE-monitoring.
  secretName: ""
  from:
    - namespaceSelector: {}
      podSelector:
        matchLabels: {app.kubernetes.io/name: prometheus}
  # Creates a PodMonitor for the Prometheus Operator, with these labels.
  podMonitor: false
  labels: {}
  # Creates a PrometheusRule: --set-file monitoring.rules=contrib/monitoring/alerts.yml
  rules: ""

backup:
  # An s3:// address, or a directory in one of the volumes above.
  archive: ""
  # Scheduled backups, such as "30 2 * * *", and their address.
  schedule: ""
  to: ""
  # The secret whose key "credentials" is the file for s3.credentials_file.
  credentialsSecret: ""
  # The secret whose key "backup.key" encrypts backups and the archive.
  keySecret: ""

# Creates the cluster from a backup or an archive. Set it only for a new installation.
restore:
  from: ""
  until: ""
  partial: false
  # The name of a standby that keeps applying the archive in backup.archive.
  standby: ""

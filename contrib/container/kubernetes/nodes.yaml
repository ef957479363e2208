# Gives each node its DNS name. The nodes need each other to become ready, so the names
# must exist before that.
apiVersion: v1
kind: Service
metadata:
  name: skaidb-node
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: skaidb, app.kubernetes.io/component: node}
  ports:
    - {name: cluster, port: 7433}
    - {name: http, port: 7481}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: skaidb-node
spec:
  serviceName: skaidb-node
  replicas: 3
  # No node becomes ready alone, so they cannot start one after the other.
  podManagementPolicy: Parallel
  # Lets a restarted node catch up before an update stops the next one.
  minReadySeconds: 30
  selector:
    matchLabels: {app.kubernetes.io/name: skaidb, app.kubernetes.io/component: node}
  template:
    metadata:
      labels: {app.kubernetes.io/name: skaidb, app.kubernetes.io/component: node}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {app.kubernetes.io/name: skaidb, app.kubernetes.io/component: node}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: skaidb, app.kubernetes.io/component: node}
      containers:
        - name: node
          image: skaidb
          imagePullPolicy: IfNotPresent
          args: [node]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: SKAIDB_ADVERTISE
              value: $(POD_NAME).skaidb-node:7433
            # Kubernetes copies this label from the machine since version 1.35.
            - name: SKAIDB_ZONE
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}
            - name: SKAIDB_JOIN
              valueFrom:
                configMapKeyRef: {name: skaidb, key: nodes}
            - {name: SKAIDB_CLUSTER_KEY_FILE, value: /etc/skaidb/cluster.key}
            - {name: SKAIDB_HTTP_AUTH, value: "on"}
          ports:
            - {name: cluster, containerPort: 7433}
            - {name: http, containerPort: 7481}
          # Recovery after a crash comes before the HTTP listener.
          startupProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 5
            failureThreshold: 360
          # A restart does not help a node that waits for the others.
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 5
            timeoutSeconds: 3
          # The cache follows the memory limit.
          resources:
            requests: {cpu: "1", memory: 4Gi}
            limits: {memory: 4Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/postgresql/data}
            - {name: secret, mountPath: /etc/skaidb, readOnly: true}
            - {name: run, mountPath: /var/run/postgresql}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: secret
          secret:
            secretName: skaidb
            defaultMode: 0440
            items:
              - {key: cluster.key, path: cluster.key}
        - {name: run, emptyDir: {}}
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 50Gi}
---
# Three replicas keep their quorum without one node.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: skaidb-node
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: skaidb, app.kubernetes.io/component: node}

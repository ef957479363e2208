# Applications connect to skaidb:5432.
apiVersion: v1
kind: Service
metadata:
  name: skaidb
spec:
  selector: {app.kubernetes.io/name: skaidb, app.kubernetes.io/component: gateway}
  ports:
    - {name: sql, port: 5432}
    - {name: http, port: 7480}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: skaidb-gateway
spec:
  replicas: 2
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  selector:
    matchLabels: {app.kubernetes.io/name: skaidb, app.kubernetes.io/component: gateway}
  template:
    metadata:
      labels: {app.kubernetes.io/name: skaidb, app.kubernetes.io/component: gateway}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: skaidb, app.kubernetes.io/component: gateway}
      containers:
        - name: gateway
          image: skaidb
          imagePullPolicy: IfNotPresent
          args: [gateway]
          env:
            - name: SKAIDB_SEEDS
              valueFrom:
                configMapKeyRef: {name: skaidb, key: nodes}
            - {name: SKAIDB_CLUSTER_KEY_FILE, value: /etc/skaidb/cluster.key}
            - {name: SKAIDB_CLUSTER_ID_FILE, value: /var/tmp/cluster.id}
            - {name: SKAIDB_HTTP_AUTH, value: "on"}
            # The time that the service takes to drop a stopping gateway.
            - {name: SKAIDB_DRAIN_DELAY, value: 5s}
            - {name: POSTGRES_PASSWORD_FILE, value: /etc/skaidb/password}
          ports:
            - {name: sql, containerPort: 5432}
            - {name: http, containerPort: 7480}
          # The port opens after the setup scripts, which must not be interrupted.
          startupProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 2
            failureThreshold: 43200
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 5
            timeoutSeconds: 3
          resources:
            requests: {cpu: 500m, memory: 2Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: secret, mountPath: /etc/skaidb, readOnly: true}
            - {name: scripts, mountPath: /docker-entrypoint-initdb.d, readOnly: true}
            - {name: run, mountPath: /var/run/postgresql}
            - {name: tmp, mountPath: /tmp}
            - {name: spill, mountPath: /var/tmp}
      volumes:
        - name: secret
          secret: {secretName: skaidb, defaultMode: 0440}
        - name: scripts
          configMap: {name: skaidb-initdb, optional: true}
        - {name: run, emptyDir: {}}
        - {name: tmp, emptyDir: {}}
        - {name: spill, emptyDir: {}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: skaidb-gateway
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: skaidb, app.kubernetes.io/component: gateway}

{{- define "skaidb.nodePod" -}}
{{- $labels := include "skaidb.labels" (list . "node") -}}
automountServiceAccountToken: false
terminationGracePeriodSeconds: 60
{{ include "skaidb.pod" . }}
{{- if .Values.nodes.spread }}
topologySpreadConstraints:
  - topologyKey: topology.kubernetes.io/zone
    maxSkew: 1
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {{ $labels }}
affinity:
  podAntiAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      - topologyKey: kubernetes.io/hostname
        labelSelector:
          matchLabels: {{ $labels }}
{{- end }}
containers:
  - name: node
    command: [bash, /etc/skaidb-chart/start]
    args: [node]
    env:
      - name: POD_NAME
        valueFrom:
          fieldRef: {fieldPath: metadata.name}
      - name: SKAIDB_ADVERTISE
        value: $(POD_NAME).{{ .Release.Name }}-node:7433
      # Kubernetes copies this label from the machine since version 1.35.
      - name: SKAIDB_ZONE
        valueFrom:
          fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}
      - name: SKAIDB_JOIN
        valueFrom:
          configMapKeyRef: {name: {{ .Release.Name | quote }}, key: nodes}
      {{- include "skaidb.settings" (list . .Values.settings .Values.nodes.settings) | trim | nindent 6 }}
    ports:
      - {name: cluster, containerPort: 7433}
      - {name: http, containerPort: 7481}
    # Recovery after a crash comes before the HTTP listener.
    startupProbe:
      httpGet: {path: /healthz, port: http, scheme: HTTPS}
      periodSeconds: 5
      failureThreshold: 360
    # A restart does not help a node that waits for the others.
    livenessProbe:
      httpGet: {path: /healthz, port: http, scheme: HTTPS}
      timeoutSeconds: 5
      failureThreshold: 6
    readinessProbe:
      httpGet: {path: /readyz, port: http, scheme: HTTPS}
      periodSeconds: 5
      timeoutSeconds: 3
    {{- include "skaidb.container" (list . .Values.nodes) | nindent 4 }}
      {{- include "skaidb.s3Mount" . | nindent 6 }}
      - {name: data, mountPath: /var/lib/postgresql/data}
volumes:
  {{- include "skaidb.volumes" (list . "cluster.key") | nindent 2 }}
  {{- include "skaidb.s3Volume" . | nindent 2 }}
{{- end }}

{{- $name := print .Release.Name "-node" }}
{{- $labels := include "skaidb.labels" (list . "node") }}
{{- $replicas := int .Values.nodes.replicas }}
{{- if or (has $replicas (list 1 2)) (gt $replicas (int .Values.nodes.maxReplicas)) }}
{{- fail "nodes.replicas must be 0, or from 3 to nodes.maxReplicas" }}
{{- end }}
{{- include "skaidb.checkOptions" (list . "settings" .Values.settings "node" "gateway") }}
{{- include "skaidb.checkOptions" (list . "nodes.settings" .Values.nodes.settings "node") }}
{{- include "skaidb.checkOptions" (list . "gateways.settings" .Values.gateways.settings "gateway") }}
{{- range concat (.Values.volumes | default list) (dig "volumes" list (.Values.nodes.podSpec | default dict) | default list) }}
{{- if eq .name "data" }}{{ fail "the volume name \"data\" is that of the nodes' claims" }}{{ end }}
{{- end }}
{{- if gt (len .Release.Name) 40 }}
{{- fail "the release's name may have at most 40 characters" }}
{{- end -}}
# Gives each node its DNS name. The nodes need each other to become ready, so the names
# must exist before that.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ $labels }}
  ports:
    - {name: cluster, port: 7433}
    - {name: http, port: 7481}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  annotations:
    # The controller sets spec.replicas to this, and first drains the nodes that go.
    skaidb/replicas: "{{ $replicas }}"
spec:
  serviceName: {{ $name }}
  # No node becomes ready alone, so they cannot start one after the other.
  podManagementPolicy: Parallel
  # The controller replaces each pod when its node may stop.
  updateStrategy: {type: OnDelete}
  minReadySeconds: {{ .Values.nodes.minReadySeconds }}
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ $labels }}
    spec:
      {{- include "skaidb.podSpec" (list . "skaidb.nodePod" .Values.nodes) | nindent 6 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.nodes.storageClassName }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.nodes.storage | quote }}}
---
# Three replicas keep their quorum without one node.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ $labels }}
{{- if .Values.networkPolicy }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
spec:
  podSelector:
    matchLabels: {{ $labels }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 7433}]
      from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: {{ .Release.Name | quote }}}
            matchExpressions:
              - {key: app.kubernetes.io/component, operator: In, values: [node, gateway, controller]}
    {{- with .Values.monitoring.from }}
    - ports: [{port: 7481}]
      from: {{ toJson . }}
    {{- end }}
{{- end }}

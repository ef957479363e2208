{{- define "skaidb.gatewayPod" -}}
{{- $labels := include "skaidb.labels" (list . "gateway") -}}
automountServiceAccountToken: false
terminationGracePeriodSeconds: 30
{{ include "skaidb.pod" . }}
topologySpreadConstraints:
  - topologyKey: topology.kubernetes.io/zone
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {{ $labels }}
containers:
  - name: gateway
    command: [bash, /etc/skaidb-chart/start]
    args: [gateway]
    env:
      {{- include "skaidb.gatewaySettings" . | nindent 6 }}
      - {name: POSTGRES_PASSWORD_FILE, value: /etc/skaidb/password}
    ports:
      - {name: sql, containerPort: 5432}
      - {name: http, containerPort: 7480}
    # The port opens after the setup scripts, which must not be interrupted.
    startupProbe:
      httpGet: {path: /healthz, port: http, scheme: HTTPS}
      periodSeconds: 2
      failureThreshold: 43200
    livenessProbe:
      httpGet: {path: /healthz, port: http, scheme: HTTPS}
      timeoutSeconds: 5
      failureThreshold: 6
    readinessProbe:
      httpGet: {path: /readyz, port: http, scheme: HTTPS}
      periodSeconds: 5
      timeoutSeconds: 3
    {{- include "skaidb.container" (list . .Values.gateways) | nindent 4 }}
      {{- include "skaidb.s3Mount" . | nindent 6 }}
      - {name: scripts, mountPath: /docker-entrypoint-initdb.d, readOnly: true}
      - {name: spill, mountPath: /var/tmp}
volumes:
  {{- include "skaidb.volumes" (list . "cluster.key" "password") | nindent 2 }}
  {{- include "skaidb.s3Volume" . | nindent 2 }}
  - name: scripts
    configMap:
      name: {{ .Values.initdbConfigMap | default (print .Release.Name "-initdb") | quote }}
      optional: true
  - {name: spill, emptyDir: {}}
{{- end }}

{{- $labels := include "skaidb.labels" (list . "gateway") -}}
# Applications connect to {{ .Release.Name }}:5432.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name | quote }}
  {{- with .Values.gateways.service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ .Values.gateways.service.type }}
  selector: {{ $labels }}
  ports:
    - {name: sql, port: 5432}
    - {name: http, port: 7480}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-gateway
spec:
  replicas: {{ .Values.gateways.replicas }}
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ $labels }}
    spec:
      {{- include "skaidb.podSpec" (list . "skaidb.gatewayPod" .Values.gateways) | nindent 6 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}-gateway
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ $labels }}

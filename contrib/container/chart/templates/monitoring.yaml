{{- /* The alert rules and the dashboard use these names of jobs. */}}
{{- $jobs := dict "gateway" "skaidb-gateway" "node" "skaidb-storage" -}}
# For a Prometheus in this namespace that may list and watch pods. It must mount the
# monitoring secret at /etc/skaidb-monitoring, and ca.crt in /etc/skaidb-tls.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-prometheus
data:
  scrape.yml: |
    scrape_configs:
      {{- range $component, $job := $jobs }}
      - job_name: {{ $job }}
        scheme: https
        tls_config: {ca_file: /etc/skaidb-tls/ca.crt, server_name: {{ $.Release.Name | quote }}}
        basic_auth: {username: skaidb_monitor, password_file: /etc/skaidb-monitoring/password}
        kubernetes_sd_configs:
          - role: pod
            namespaces: {own_namespace: true}
            selectors:
              - role: pod
                label: app.kubernetes.io/name={{ $.Release.Name }},app.kubernetes.io/component={{ $component }}
        relabel_configs:
          - {source_labels: [__meta_kubernetes_pod_container_port_name], regex: http, action: keep}
          - {source_labels: [__meta_kubernetes_pod_name], target_label: instance}
      {{- end }}
{{- if .Values.monitoring.podMonitor }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name }}-monitoring-role
stringData: {username: skaidb_monitor}
{{- range $component, $job := $jobs }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $.Release.Name }}-{{ $component }}
  labels: {{ toJson $.Values.monitoring.labels }}
spec:
  selector:
    matchLabels: {{ include "skaidb.labels" (list $ $component) }}
  podMetricsEndpoints:
    - port: http
      scheme: https
      tlsConfig:
        serverName: {{ $.Release.Name | quote }}
        ca:
          secret: {name: {{ include "skaidb.tlsSecret" $ }}, key: ca.crt}
      basicAuth:
        username: {name: {{ $.Release.Name }}-monitoring-role, key: username}
        password: {name: {{ include "skaidb.monitoringSecret" $ }}, key: password}
      relabelings:
        - {targetLabel: job, replacement: {{ $job }}}
        - {targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
{{- end }}
{{- with .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $.Release.Name | quote }}
  labels: {{ toJson $.Values.monitoring.labels }}
spec:
  {{- $rules := fromYaml . }}
  {{- with $rules.Error }}{{ fail (print "monitoring.rules: " .) }}{{ end }}
  {{- toYaml $rules | nindent 2 }}
{{- end }}

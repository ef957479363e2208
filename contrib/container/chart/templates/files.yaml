apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name | quote }}
data:
  # The nodes that create the cluster, and through which all others find it.
  nodes: {{ printf "%[1]s-0.%[1]s:7433,%[1]s-1.%[1]s:7433,%[1]s-2.%[1]s:7433" (print .Release.Name "-node") }}
  {{- dict "pg_hba.conf" (print (trim .Values.gateways.hba) "\n") | toYaml | nindent 2 }}
  start: |
    {{- .Files.Get "files/start" | trim | nindent 4 }}
  controller: |
    {{- .Files.Get "files/controller" | trim | nindent 4 }}

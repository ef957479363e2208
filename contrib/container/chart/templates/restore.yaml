{{- define "skaidb.restoringNodePod" -}}
{{- $first := print .Release.Name "-node-0" -}}
{{- $own := dict "bootstrap" false "init_only" true "http_listen" "" "alias" $first
  "advertise" (printf "%s.%s-node:7433" $first .Release.Name)
  "restore" .Values.restore.from "restore_partial" .Values.restore.partial }}
{{- with .Values.restore.standby }}{{ $_ := set $own "standby" . }}{{ end }}
{{- with .Values.restore.until }}{{ $_ := set $own "until" . }}{{ end -}}
automountServiceAccountToken: false
{{ include "skaidb.pod" . }}
containers:
  - name: node
    env:
      # The job stands in for that pod, also in the variables of nodes.env.
      - {name: POD_NAME, value: {{ $first }}}
      {{- include "skaidb.settings" (list . .Values.settings .Values.nodes.settings $own) | trim | nindent 6 }}
    {{- include "skaidb.container" (list . .Values.nodes) | nindent 4 }}
      {{- include "skaidb.s3Mount" . | nindent 6 }}
      - {name: data, mountPath: /var/lib/postgresql/data}
volumes:
  {{- include "skaidb.volumes" (list . "cluster.key") | nindent 2 }}
  {{- include "skaidb.s3Volume" . | nindent 2 }}
  - name: data
    persistentVolumeClaim: {claimName: data-{{ $first }}}
{{- end }}

{{- /* The job has the nodes' values, except those that would keep it from ending. */}}
{{- define "skaidb.restorePod" -}}
{{- $pod := include "skaidb.restoringNodePod" . | fromYaml }}
{{- include "skaidb.addValues" (list . $pod .Values.nodes) }}
{{- $container := omit (first $pod.containers)
  "command" "lifecycle" "startupProbe" "livenessProbe" "readinessProbe" }}
{{- include "skaidb.merge" (list $container (dict "name" "restore" "args" (list "node"))) }}
{{- $_ := set $pod "containers" (list $container) }}
{{- toYaml (set $pod "restartPolicy" "Never") }}
{{- end }}

{{- with .Values.restore.from }}
{{- $follows := eq (trimSuffix "/" .) (trimSuffix "/" $.Values.backup.archive) }}
{{- if and $.Values.restore.standby (not $follows) }}
{{- fail "a standby needs the same address in restore.from and backup.archive" }}
{{- else if and $follows (not $.Values.restore.standby) }}
{{- fail "a restored cluster needs a new address in backup.archive" }}
{{- end -}}
# Restores into the first node's volume, and refuses one that has data. The controller
# starts the nodes when the job is complete.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "skaidb.restoreJob" $ }}
  labels: {{ include "skaidb.labels" (list $ "restore") }}
spec:
  backoffLimit: 2
  template:
    metadata:
      labels: {{ include "skaidb.labels" (list $ "restore") }}
    spec:
      {{- include "skaidb.restorePod" $ | nindent 6 }}
{{- else }}
{{- if or .Values.restore.until .Values.restore.partial .Values.restore.standby }}
{{- fail "restore.until, restore.partial and restore.standby need restore.from" }}
{{- end }}
{{- end }}

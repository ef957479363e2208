{{/* The labels of a component. Selectors cannot change, so these are those of 0.4.0. */}}
{{- define "skaidb.labels" -}}
{app.kubernetes.io/name: {{ (first .).Release.Name | quote }}, app.kubernetes.io/component: {{ last . }}}
{{- end }}

{{- define "skaidb.tlsSecret" -}}
{{ .Values.tls.secretName | default (print .Release.Name "-tls") | quote }}
{{- end }}

{{- define "skaidb.monitoringSecret" -}}
{{ .Values.monitoring.secretName | default (print .Release.Name "-monitoring") | quote }}
{{- end }}

{{/* A variable's value, which Kubernetes must not expand. */}}
{{- define "skaidb.value" -}}
{{- if kindIs "bool" . }}{{ ternary "on" "off" . | quote }}
{{- else if kindIs "string" . }}{{ replace "$" "$$" . | quote }}
{{- else }}{{ toJson . | quote }}
{{- end }}
{{- end }}

{{/*
A program ignores the variables that it does not know, so the chart checks the names.
For a list of the root, the name of a value, its map of options, and the programs.
*/}}
{{- define "skaidb.checkOptions" -}}
{{- $known := list }}
{{- range slice . 3 }}
{{- $known = concat $known (($ | first).Files.Lines (printf "files/%s-options" .)) }}
{{- end }}
{{- range $name, $_ := index . 2 }}
{{- if not (has (printf "--%s" (regexReplaceAll "[._]" (lower $name) "-")) $known) }}
{{- fail (printf "%s: a %s has no option %q" (index $ 1) (join " or " (slice $ 3)) $name) }}
{{- end }}
{{- end }}
{{- end }}

{{/* The variables for a list of the root and maps of options. The last value counts. */}}
{{- define "skaidb.settings" -}}
{{- $values := (first .).Values }}
{{- $common := dict
  "cluster.key_file" "/etc/skaidb/cluster.key"
  "http_auth" true
  "tls.cert_file" "/etc/skaidb-tls/tls.crt"
  "tls.key_file" "/etc/skaidb-tls/tls.key"
  "tls.ca_file" "/etc/skaidb-tls/ca.crt"
  "tls.cluster" $values.tls.cluster
  "tls.http" true }}
{{- if $values.backup.credentialsSecret }}
{{- $_ := set $common "s3.credentials_file" "/etc/skaidb-s3/credentials" }}
{{- end }}
{{- if $values.backup.keySecret }}
{{- $_ := set $common "backup.key_file" "/etc/skaidb-backup/backup.key" }}
{{- end }}
{{- $variables := dict }}
{{- range concat (list $common) (rest .) }}
{{- range $name, $value := . }}
{{- $_ := set $variables (regexReplaceAll "[.-]" (upper $name) "_") $value }}
{{- end }}
{{- end }}
{{- range $name, $value := $variables }}
{{- if not (kindIs "invalid" $value) }}
- {name: SKAIDB_{{ $name }}, value: {{ include "skaidb.value" $value }}}
{{- end }}
{{- end }}
{{- end }}

{{- define "skaidb.gatewaySettings" -}}
{{- $defaults := dict
  "cluster.id_file" "/var/tmp/cluster.id"
  "hba_file" "/etc/skaidb-chart/pg_hba.conf"
  "tls.clients" .Values.tls.clients }}
{{- $own := dict }}
{{- with .Values.backup }}
{{- if .archive }}{{ $_ := set $own "archive" .archive }}{{ end }}
{{- if .schedule }}
{{- $_ := set $own "backup.schedule" .schedule }}
{{- $_ := set $own "backup.to" (required "backup.schedule needs backup.to" .to) }}
{{- end }}
{{- end -}}
- name: SKAIDB_SEEDS
  valueFrom:
    configMapKeyRef: {name: {{ .Release.Name | quote }}, key: nodes}
{{- include "skaidb.settings" (list . $defaults .Values.settings $own .Values.gateways.settings) }}
{{- end }}

{{/* The fields that all pods have. */}}
{{- define "skaidb.pod" -}}
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
{{- end }}

{{/*
The same for containers, for a list of the root and a component's values. It ends with the
mounts, to which the caller may add.
*/}}
{{- define "skaidb.container" -}}
{{- $values := (first .).Values -}}
image: {{ $values.image | quote }}
imagePullPolicy: {{ $values.imagePullPolicy }}
resources: {{ toJson (last .).resources }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
volumeMounts:
  - {name: secret, mountPath: /etc/skaidb, readOnly: true}
  - {name: tls, mountPath: /etc/skaidb-tls, readOnly: true}
  - {name: chart, mountPath: /etc/skaidb-chart, readOnly: true}
  - {name: run, mountPath: /var/run/postgresql}
  - {name: tmp, mountPath: /tmp}
  {{- if $values.backup.keySecret }}
  - {name: backup-key, mountPath: /etc/skaidb-backup, readOnly: true}
  {{- end }}
{{- end }}

{{/* Their volumes, for a list of the root and the keys of the secret that the pod needs. */}}
{{- define "skaidb.volumes" -}}
{{- $root := first . -}}
- name: secret
  secret:
    secretName: {{ $root.Values.secretName | default $root.Release.Name | quote }}
    defaultMode: 288 # 0440
    items:
      {{- range rest . }}
      - {key: {{ . }}, path: {{ . }}}
      {{- end }}
- name: tls
  secret: {secretName: {{ include "skaidb.tlsSecret" $root }}, defaultMode: 288}
- name: chart
  configMap: {name: {{ $root.Release.Name | quote }}}
- {name: run, emptyDir: {}}
- {name: tmp, emptyDir: {}}
{{- with $root.Values.backup.keySecret }}
- name: backup-key
  secret: {secretName: {{ . | quote }}, defaultMode: 288}
{{- end }}
{{- end }}

{{/* The controller has neither of these two. */}}
{{- define "skaidb.s3Mount" -}}
{{- if .Values.backup.credentialsSecret -}}
- {name: s3, mountPath: /etc/skaidb-s3, readOnly: true}
{{- end }}
{{- end }}

{{- define "skaidb.s3Volume" -}}
{{- with .Values.backup.credentialsSecret -}}
- name: s3
  secret: {secretName: {{ . | quote }}, defaultMode: 288}
{{- end }}
{{- end }}

{{/* A job cannot change, so other values give another name. */}}
{{- define "skaidb.restoreJob" -}}
{{- if .Values.restore.from }}
{{- .Release.Name }}-restore-{{ include "skaidb.restorePod" . | sha256sum | trunc 8 }}
{{- end }}
{{- end }}

{{- /*
The controller's gateway gets the options of the others, also those in gateways.env and the
variables that these mention. It gets none for S3, because the pod lacks their identity.
*/}}
{{- define "skaidb.controllerGatewayEnv" -}}
{{- $given := .Values.gateways.env | default list }}
{{- $env := list }}
{{- range concat (include "skaidb.gatewaySettings" . | fromYamlArray) $given }}
{{- if and (not (hasPrefix "SKAIDB_S3_" .name))
  (or (hasPrefix "SKAIDB_" .name) (contains (printf "$(%s)" .name) (toJson $given))) }}
{{- $env = append $env . }}
{{- end }}
{{- end }}
{{- toYaml $env }}
{{- end }}

{{- define "skaidb.controllerAccount" -}}
{{- $given := .Values.controller.podSpec | default dict }}
{{- coalesce $given.serviceAccountName $given.serviceAccount (print .Release.Name "-controller") }}
{{- end }}

{{- define "skaidb.controllerPod" -}}
serviceAccountName: {{ include "skaidb.controllerAccount" . | quote }}
automountServiceAccountToken: true
{{ include "skaidb.pod" . }}
containers:
  - name: controller
    command: [bash, /etc/skaidb-chart/controller]
    env:
      {{- include "skaidb.controllerGatewayEnv" . | nindent 6 }}
      - {name: NODES, value: {{ .Release.Name }}-node}
      - {name: MAX_REPLICAS, value: "{{ .Values.nodes.maxReplicas }}"}
      - {name: INTERVAL, value: "{{ .Values.controller.intervalSeconds }}"}
      - {name: INTERRUPT_UNPROTECTED, value: "{{ .Values.controller.interruptUnprotectedTables }}"}
      - {name: RESTORE_JOB, value: "{{ include "skaidb.restoreJob" . }}"}
      - {name: MONITOR_PASSWORD_FILE, value: /etc/skaidb-monitoring/password}
      - {name: PGUSER, value: {{ include "skaidb.value" .Values.controller.role }}}
    {{- include "skaidb.container" (list . .Values.controller) | nindent 4 }}
      - {name: monitoring, mountPath: /etc/skaidb-monitoring, readOnly: true}
      - {name: spill, mountPath: /var/tmp}
volumes:
  {{- include "skaidb.volumes" (list . "cluster.key") | nindent 2 }}
  - name: monitoring
    secret: {secretName: {{ include "skaidb.monitoringSecret" . }}, defaultMode: 288, optional: true}
  - {name: spill, emptyDir: {}}
{{- end }}

{{- $name := print .Release.Name "-controller" }}
{{- $account := include "skaidb.controllerAccount" . }}
{{- $nodes := print .Release.Name "-node" }}
{{- $labels := include "skaidb.labels" (list . "controller") }}
{{- $job := include "skaidb.restoreJob" . }}
{{- $pods := list }}
{{- $claims := list }}
{{- range until (int .Values.nodes.maxReplicas) }}
{{- $pods = append $pods (printf "%s-%d" $nodes .) }}
{{- $claims = append $claims (printf "data-%s-%d" $nodes .) }}
{{- end }}
{{- if eq $account $name -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
---
{{ end -}}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], verbs: [get], resourceNames: [{{ $nodes }}]}
  - {apiGroups: [apps], resources: [statefulsets/scale], verbs: [patch], resourceNames: [{{ $nodes }}]}
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, delete]
    resourceNames: {{ toJson $pods }}
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
    resourceNames: {{ toJson $pods }}
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get, patch, delete]
    resourceNames: {{ toJson $claims }}
  {{- with $job }}
  - {apiGroups: [batch], resources: [jobs], verbs: [get], resourceNames: [{{ . }}]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $account | quote }}}
---
# Updates and scales the nodes. The database does not depend on it.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ $labels }}
      annotations:
        skaidb/script: {{ .Files.Get "files/controller" | sha256sum | quote }}
    spec:
      {{- include "skaidb.podSpec" (list . "skaidb.controllerPod" .Values.controller) | nindent 6 }}
{{- if .Values.controller.guardReplicas }}
{{- $policy := printf "%s.%s" $nodes .Release.Namespace }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $policy }}
spec:
  matchConstraints:
    namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: {{ .Release.Namespace | quote }}}
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [statefulsets, statefulsets/scale]
        resourceNames: [{{ $nodes }}]
  validations:
    # A scale of 0 has no field "replicas".
    - expression: >-
        object.?spec.?replicas.orValue(0) == oldObject.?spec.?replicas.orValue(0) ||
        request.userInfo.username == "system:serviceaccount:{{ .Release.Namespace }}:{{ $account }}"
      message: >-
        skaidb's nodes must be drained before they stop, so {{ $name }} scales them.
        Set the chart's value nodes.replicas instead.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $policy }}
spec:
  policyName: {{ $policy }}
  validationActions: [Deny]
{{- end }}

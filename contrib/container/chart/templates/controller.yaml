{{- $name := print .Release.Name "-controller" }}
{{- $nodes := print .Release.Name "-node" }}
{{- $labels := include "skaidb.labels" (list . "controller") }}
{{- $job := include "skaidb.restoreJob" . }}
{{- $pods := list }}
{{- $claims := list }}
{{- range until (int .Values.nodes.maxReplicas) }}
{{- $pods = append $pods (printf "%s-%d" $nodes .) }}
{{- $claims = append $claims (printf "data-%s-%d" $nodes .) }}
{{- end -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
---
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
  - {kind: ServiceAccount, name: {{ $name }}}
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
      serviceAccountName: {{ $name }}
      {{- include "skaidb.pod" (list . .Values.controller) | nindent 6 }}
      containers:
        - name: controller
          command: [bash, /etc/skaidb-chart/controller]
          env:
            - {name: NODES, value: {{ $nodes }}}
            - {name: MAX_REPLICAS, value: "{{ .Values.nodes.maxReplicas }}"}
            - {name: INTERVAL, value: "{{ .Values.controller.intervalSeconds }}"}
            - {name: INTERRUPT_UNPROTECTED, value: "{{ .Values.controller.interruptUnprotectedTables }}"}
            - {name: RESTORE_JOB, value: "{{ $job }}"}
            - {name: MONITOR_PASSWORD_FILE, value: /etc/skaidb-monitoring/password}
            - {name: PGUSER, value: {{ include "skaidb.value" .Values.controller.role }}}
            {{- include "skaidb.gatewaySettings" . | nindent 12 }}
          {{- include "skaidb.container" (list . .Values.controller) | nindent 10 }}
            - {name: monitoring, mountPath: /etc/skaidb-monitoring, readOnly: true}
            - {name: spill, mountPath: /var/tmp}
      volumes:
        {{- include "skaidb.volumes" (list . "cluster.key") | nindent 8 }}
        - name: monitoring
          secret: {secretName: {{ include "skaidb.monitoringSecret" . }}, defaultMode: 288, optional: true}
        - {name: spill, emptyDir: {}}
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
        request.userInfo.username == "system:serviceaccount:{{ .Release.Namespace }}:{{ $name }}"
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

{{/*
A pod is built as data and printed once, so no key can appear twice. These templates
change the map that they are given, and print nothing.
*/}}

{{/*
Adds a map to another, for a list of the two. Maps are merged, lists are joined, and null
removes a field. A command is one value, so it replaces the former one.
*/}}
{{- define "skaidb.merge" -}}
{{- $to := first . }}
{{- range $field, $value := last . }}
  {{- $old := get $to $field }}
  {{- if kindIs "invalid" $value }}
    {{- $_ := unset $to $field }}
  {{- else if kindIs "map" $value }}
    {{- $_ := set $to $field (ternary $old dict (kindIs "map" $old)) }}
    {{- include "skaidb.merge" (list (get $to $field) $value) }}
  {{- else if eq $field "containers" }}
    {{- include "skaidb.mergeContainers" (list $to $value) }}
  {{- else if and (kindIs "slice" $value) (kindIs "slice" $old) (not (has $field (list "command" "args"))) }}
    {{- include "skaidb.joinLists" (list $to $field $value) }}
  {{- else }}
    {{- $_ := set $to $field (deepCopy $value) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* For a list of a pod and containers. Each joins the container of its name, or is added. */}}
{{- define "skaidb.mergeContainers" -}}
{{- $pod := first . }}
{{- range $given := last . }}
  {{- $to := dict }}
  {{- range $pod.containers }}{{ if eq .name $given.name }}{{ $to = . }}{{ end }}{{ end }}
  {{- if not $to }}{{ $_ := set $pod "containers" (append $pod.containers $to) }}{{ end }}
  {{- include "skaidb.merge" (list $to $given) }}
{{- end }}
{{- end }}

{{/*
For a list of a map, the name of its list, and further items. Kubernetes refuses two items
with the same key, so only the last one stays.
*/}}
{{- define "skaidb.joinLists" -}}
{{- $field := index . 1 }}
{{- $keyFields := get (dict
  "env" (list "name") "volumes" (list "name") "imagePullSecrets" (list "name")
  "volumeMounts" (list "mountPath") "ports" (list "containerPort" "protocol")
  "topologySpreadConstraints" (list "topologyKey" "whenUnsatisfiable")) $field }}
{{- $seen := dict }}
{{- $items := list }}
{{- range $item := reverse (concat (get (first .) $field) (deepCopy (last .))) }}
  {{- $key := toJson $item }}
  {{- if $keyFields }}
    {{- $key = "" }}
    {{- range $keyFields }}{{ $key = print $key "/" (get $item .) }}{{ end }}
  {{- end }}
  {{- if not (hasKey $seen $key) }}{{ $items = prepend $items $item }}{{ end }}
  {{- $_ := set $seen $key true }}
{{- end }}
{{- $_ := set (first .) $field $items }}
{{- end }}

{{/*
Adds the user's values to a pod, for a list of the root, the pod, and a map with env and
podSpec. The pod's securityContext is replaced whole, since some platforms refuse a pod that
names its user.
*/}}
{{- define "skaidb.addValues" -}}
{{- $values := (first .).Values }}
{{- $pod := index . 1 }}
{{- $given := last . }}
{{- with $pod.Error }}{{ fail . }}{{ end }}
{{- $container := dict "name" (first $pod.containers).name
  "env" ($given.env | default list) "volumeMounts" ($values.volumeMounts | default list) }}
{{- include "skaidb.merge" (list $pod
  (dict "containers" (list $container) "volumes" ($values.volumes | default list))) }}
{{- $podSpec := $given.podSpec | default dict }}
{{- if hasKey $podSpec "securityContext" }}{{ $_ := unset $pod "securityContext" }}{{ end }}
{{- include "skaidb.merge" (list $pod $podSpec) }}
{{- end }}

{{/* Prints a pod, for a list of the root, the name of its template, and such a map. */}}
{{- define "skaidb.podSpec" -}}
{{- $pod := include (index . 1) (first .) | fromYaml }}
{{- include "skaidb.addValues" (list (first .) $pod (last .)) }}
{{- toYaml $pod }}
{{- end }}

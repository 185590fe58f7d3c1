{{/* An adopted release keeps the names and the pod labels that Bitnami's chart gave it. */}}
{{- define "kvorum.name" -}}
{{ default (empty .Values.bitnamiRelease | ternary .Chart.Name "etcd") .Values.nameOverride }}
{{- end -}}
{{- define "kvorum.instance" -}}
{{ default .Release.Name .Values.bitnamiRelease }}
{{- end -}}
{{- define "kvorum.component" -}}
{{ empty .Values.bitnamiRelease | ternary "member" "etcd" }}
{{- end -}}

{{/* The prefix of all names. 48 characters leave space for the longest suffix. */}}
{{- define "kvorum.fullname" -}}
{{- $name := include "kvorum.name" . -}}
{{- $instance := include "kvorum.instance" . -}}
{{- $default := contains $name $instance | ternary $instance (printf "%s-%s" $instance $name) -}}
{{- default $default .Values.fullnameOverride | replace "." "-" | trunc 48 | trimAll "-" -}}
{{- end -}}

{{- define "kvorum.instanceLabels" -}}
app.kubernetes.io/name: {{ include "kvorum.name" . | quote }}
app.kubernetes.io/instance: {{ include "kvorum.instance" . | quote }}
{{- end -}}

{{/* Selects the members' pods, but not those of the hooks or the restore drill. */}}
{{- define "kvorum.selectorLabels" -}}
{{ include "kvorum.instanceLabels" . }}
app.kubernetes.io/component: {{ include "kvorum.component" . }}
{{- end -}}

{{/* The metadata of an object. Takes a dict of root, and optionally name or suffix, labels and annotations. */}}
{{- define "kvorum.metadata" -}}
{{- $labels := include "kvorum.instanceLabels" .root | fromYaml -}}
{{- $_ := set $labels "app.kubernetes.io/managed-by" .root.Release.Service -}}
{{- $_ = set $labels "helm.sh/chart" (printf "%s-%s" .root.Chart.Name .root.Chart.Version | replace "+" "_") -}}
name: {{ default (print (include "kvorum.fullname" .root) (default "" .suffix)) .name | quote }}
namespace: {{ .root.Release.Namespace | quote }}
labels: {{- merge $labels (default dict .labels) .root.Values.commonLabels | toYaml | nindent 2 }}
{{- with .annotations }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{/* The DNS domain of the pods. */}}
{{- define "kvorum.podDomain" -}}
{{ include "kvorum.fullname" . }}-headless.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* The URLs of a pod, in which the caller replaces ORDINAL. */}}
{{- define "kvorum.peerURL" -}}
{{ .Values.auth.peer.secureTransport | ternary "https" "http" }}://{{ include "kvorum.fullname" . }}-ORDINAL.{{ include "kvorum.podDomain" . }}:2380
{{- end -}}
{{- define "kvorum.clientURL" -}}
{{ .Values.auth.client.secureTransport | ternary "https" "http" }}://{{ include "kvorum.fullname" . }}-ORDINAL.{{ include "kvorum.podDomain" . }}:2379
{{- end -}}

{{- define "kvorum.serviceURL" -}}
{{ .Values.auth.client.secureTransport | ternary "https" "http" }}://{{ include "kvorum.fullname" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}:2379
{{- end -}}

{{/* Prints "true" if a volume of this release exists. It prints nothing under `helm template`. */}}
{{- define "kvorum.hasVolumes" -}}
{{- $pattern := printf "^data-%s-[0-9]+$" (include "kvorum.fullname" .) -}}
{{- $found := "" -}}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items -}}
  {{- if and (regexMatch $pattern .metadata.name) (not .metadata.deletionTimestamp) }}{{ $found = "true" }}{{ end -}}
{{- end -}}
{{- $found -}}
{{- end -}}

{{/*
Identifies one lifetime of the data. The pods may bootstrap until a hook has copied this value
to the ConfigMap NAME-bootstrapped. That ConfigMap outlives the release, so an installation that finds
it, but no volume, needs a new value. Without `lookup`, the value never changes.
*/}}
{{- define "kvorum.installation" -}}
{{- $name := include "kvorum.fullname" . -}}
{{- $members := lookup "v1" "ConfigMap" .Release.Namespace (print $name "-members") -}}
{{- $record := lookup "v1" "ConfigMap" .Release.Namespace (print $name "-bootstrapped") -}}
{{- if $members -}}
  {{- $members.data.installation -}}
{{- else if not $record -}}
  first
{{- else if include "kvorum.hasVolumes" . -}}
  {{- $record.data.installation -}}
{{- else -}}
  {{- $record.metadata.uid -}}
{{- end -}}
{{- end -}}

{{/* Prints "true" if authentication is enabled. */}}
{{- define "kvorum.rbac" -}}
{{- with .Values.auth.rbac -}}
{{- if kindIs "bool" .create | ternary .create (or .rootPassword .existingSecret) }}true{{ end -}}
{{- end -}}
{{- end -}}

{{/* Prints "true" if the members issue JWTs. */}}
{{- define "kvorum.jwt" -}}
{{- with .Values.auth.token }}{{ if and (ne (toString .enabled) "false") (eq (toString .type) "jwt") }}true{{ end }}{{ end -}}
{{- end -}}

{{/* Prints "true" if the members verify each other's certificates. */}}
{{- define "kvorum.peerMTLS" -}}
{{- with .Values.auth.peer }}{{ if and .secureTransport (not .useAutoTLS) }}true{{ end }}{{ end -}}
{{- end -}}

{{/* Prints "true" if pods without data must not create a cluster. */}}
{{- define "kvorum.clusterExists" -}}
{{- if or .Values.clusterExists (and .Values.bitnamiRelease (ne .Values.backup.bootstrap "restore")) }}true{{ end -}}
{{- end -}}

{{/* An empty existingSecretPasswordKey has the meaning that it has in Bitnami's chart. */}}
{{- define "kvorum.passwordSecret" -}}
{{- with .Values.auth.rbac -}}
name: {{ default (print (include "kvorum.fullname" $) "-root-password") .existingSecret | quote }}
key: {{ empty .existingSecret | ternary "password" (default "etcd-root-password" .existingSecretPasswordKey) | quote }}
{{- end -}}
{{- end -}}

{{/* Prints "true" if the chart creates the members' ServiceAccount. */}}
{{- define "kvorum.createsServiceAccount" -}}
{{- with .Values.serviceAccount -}}
{{- if kindIs "bool" .create | ternary .create (or .name .annotations .labels) }}true{{ end -}}
{{- end -}}
{{- end -}}

{{/* Prints nothing for the namespace's default ServiceAccount. */}}
{{- define "kvorum.serviceAccountName" -}}
{{- $created := empty (include "kvorum.createsServiceAccount" .) | ternary "" (include "kvorum.fullname" .) -}}
{{- or (.Values.serviceAccount).name .Values.serviceAccountName $created -}}
{{- end -}}

{{/* Converts a quantity such as 512Mi or 200m to a number. Prints nothing for other notations. */}}
{{- define "kvorum.quantity" -}}
{{- $units := dict "" 1 "m" 0.001 "k" 1e3 "M" 1e6 "G" 1e9 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 -}}
{{- $number := regexFind "^[0-9.]+" (toString .) -}}
{{- with get $units (trimPrefix $number (toString .)) }}{{ mulf $number . }}{{ end -}}
{{- end -}}

{{/* Escapes a string for a container's command or variable, where Kubernetes expands $(NAME) and $$. */}}
{{- define "kvorum.literal" -}}
{{ replace "$" "$$" . }}
{{- end -}}

{{/* Values that parent charts set, and conventions of other etcd charts. */}}

{{/*
Prints {"value": V} for a list of a map and a dotted path. V is null if the path does not exist. A
parent chart may give any shape to the values under "global", so no step is assumed to be a map.
*/}}
{{- define "kvorum.valueAt" -}}
{{- $result := dict "value" (first .) -}}
{{- range splitList "." (last .) -}}
  {{- $result = kindIs "map" $result.value | ternary $result.value dict | pluck . | first | dict "value" -}}
{{- end -}}
{{- toJson $result -}}
{{- end -}}

{{/* Prints the value under "global" if it is a string. Takes a list of the root and a dotted path. */}}
{{- define "kvorum.global" -}}
{{- $value := (include "kvorum.valueAt" (list (first .).Values.global (last .)) | fromJson).value -}}
{{- if kindIs "string" $value }}{{ $value }}{{ end -}}
{{- end -}}

{{/* global.imageRegistry replaces image.registry, but not a host that is part of image.repository. */}}
{{- define "kvorum.image" -}}
{{- $global := include "kvorum.global" (list . "imageRegistry") | trimSuffix "/" -}}
{{- with .Values.image -}}
{{- $complete := and (not .registry) (regexMatch "^([^/]*[.:][^/]*|localhost)/" .repository) -}}
{{- $registry := $complete | ternary "" (default .registry $global) -}}
{{- list $registry .repository | compact | join "/" }}{{ empty .digest | ternary (print ":" .tag) (print "@" .digest) -}}
{{- end -}}
{{- end -}}

{{/* A pod's imagePullSecrets. Each entry of the values is a name, or an object with a name. */}}
{{- define "kvorum.pullSecrets" -}}
{{- $global := (.Values.global).imagePullSecrets -}}
{{- $secrets := list -}}
{{- range concat (kindIs "slice" $global | ternary $global (list $global)) .Values.image.pullSecrets -}}
  {{- $name := . -}}
  {{- if kindIs "map" . }}{{ $name = .name }}{{ end -}}
  {{- if $name }}{{ $secrets = append $secrets (dict "name" (toString $name)) }}{{ end -}}
{{- end -}}
{{- uniq $secrets | toYaml -}}
{{- end -}}

{{/* The class that a parent chart requests, in the notation of persistence.storageClass. */}}
{{- define "kvorum.globalStorageClass" -}}
{{- if not .Values.persistence.ignoreGlobalStorageClass -}}
{{- or (include "kvorum.global" (list . "storageClass")) (include "kvorum.global" (list . "defaultStorageClass")) -}}
{{- end -}}
{{- end -}}

{{/* The class of the members' volumes. A StatefulSet that exists keeps its class, which is immutable. */}}
{{- define "kvorum.storageClass" -}}
{{- $installed := ((lookup "apps/v1" "StatefulSet" .Release.Namespace (include "kvorum.fullname" .)).spec).volumeClaimTemplates -}}
{{- if .Values.persistence.storageClass -}}
  {{- .Values.persistence.storageClass -}}
{{- else if not $installed -}}
  {{- include "kvorum.globalStorageClass" . -}}
{{- else if hasKey (first $installed).spec "storageClassName" -}}
  {{- default "-" (first $installed).spec.storageClassName -}}
{{- end -}}
{{- end -}}

{{/* Prints "true" if OpenShift is to assign the user and group IDs. */}}
{{- define "kvorum.openShift" -}}
{{- $mode := include "kvorum.global" (list . "compatibility.openshift.adaptSecurityContext") -}}
{{- if or (eq $mode "force") (and (eq $mode "auto") (.Capabilities.APIVersions.Has "security.openshift.io/v1")) }}true{{ end -}}
{{- end -}}

{{/* Takes a list of the root and a security context, in which "enabled: false" removes all fields. */}}
{{- define "kvorum.securityContext" -}}
{{- $context := last . -}}
{{- if eq (toString $context.enabled) "false" }}{{ $context = dict }}{{ end -}}
{{- if include "kvorum.openShift" (first .) }}{{ $context = omit $context "runAsUser" "runAsGroup" "fsGroup" }}{{ end -}}
{{- omit $context "enabled" | toYaml -}}
{{- end -}}

{{/* Lists the variables of Bitnami's image that promise a protection which this release lacks. */}}
{{- define "kvorum.foreignVariables" -}}
{{- $problems := list -}}
{{- range .Values.extraEnvVars -}}
  {{- $value := lower (default "" .value) -}}
  {{- $password := and (has .name (list "ETCD_ROOT_PASSWORD" "ETCD_ROOT_PASSWORD_FILE")) (or .value .valueFrom) -}}
  {{- $required := and (eq .name "ALLOW_NONE_AUTHENTICATION") (has $value (list "no" "false")) -}}
  {{- $enabled := has $value (list "yes" "true" "1") -}}
  {{- $advice := "" -}}
  {{- if and (or $password $required) (not (include "kvorum.rbac" $)) -}}
    {{- $advice = "Use auth.rbac.rootPassword or auth.rbac.existingSecret to enable authentication." -}}
  {{- else if and $enabled (eq .name "ETCD_DISASTER_RECOVERY") (not $.Values.backup.url) -}}
    {{- $advice = "Use backup.url." -}}
  {{- else if and $enabled (eq .name "ETCD_START_FROM_SNAPSHOT") -}}
    {{- $advice = "Follow \"Restore a backup\" in docs/helm.md." -}}
  {{- end -}}
  {{- if $advice -}}
    {{- $problems = append $problems (printf "extraEnvVars: Only Bitnami's image reads %s. %s" .name $advice) -}}
  {{- end -}}
{{- end -}}
{{- toYaml $problems -}}
{{- end -}}

{{/* Lists the values that are accepted, but may not have the effect that their author expects. */}}
{{- define "kvorum.doubtfulValues" -}}
{{- $doubts := include "kvorum.foreignVariables" . | fromYamlArray -}}
{{- $class := include "kvorum.globalStorageClass" . -}}
{{- if and $class .Values.persistence.enabled (not .Values.persistence.storageClass) (ne $class (include "kvorum.storageClass" .)) -}}
  {{- $doubts = append $doubts (printf "The global storage class %s is not used, because an installed release keeps its class." $class) -}}
{{- end -}}
{{- $registry := include "kvorum.global" (list . "imageRegistry") -}}
{{- if and $registry (not (hasPrefix $registry (include "kvorum.image" .))) -}}
  {{- $doubts = append $doubts "global.imageRegistry is not used, because image.repository includes a registry." -}}
{{- end -}}
{{- if and (has (dict "name" "ETCD_INITIAL_CLUSTER_STATE" "value" "existing") .Values.extraEnvVars) (not .Values.clusterExists) -}}
  {{- $doubts = append $doubts "The members ignore ETCD_INITIAL_CLUSTER_STATE. Use clusterExists=true to forbid a new cluster." -}}
{{- end -}}
{{- range $key, $value := omit .Values "global" "auth" -}}
  {{- if regexMatch `\{\{-? *(\$?\.(Release|Values|Chart)\b|include |template )` (toJson $value) -}}
    {{- $doubts = append $doubts (printf "%s contains a Helm template, which this chart does not evaluate. Write its result instead." $key) -}}
  {{- end -}}
{{- end -}}
{{- toYaml $doubts -}}
{{- end -}}

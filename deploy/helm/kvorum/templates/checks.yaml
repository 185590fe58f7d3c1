{{- /* Rejects values that the schema cannot. This file renders no object. */}}
{{- $name := include "kvorum.fullname" . }}

{{- if not (regexMatch "^[a-z]" $name) }}
  {{- fail (printf "%s cannot name a Service, because it does not start with a letter; use another release name, or set fullnameOverride" $name) }}
{{- end }}

{{- with .Values.auth }}
  {{- if and .rbac.rootPassword .rbac.existingSecret }}
    {{- fail "set only one of auth.rbac.rootPassword and auth.rbac.existingSecret" }}
  {{- end }}
  {{- if and .client.existingRootSecret (not .client.existingSecret) }}
    {{- fail "auth.client.existingRootSecret requires auth.client.existingSecret" }}
  {{- end }}
  {{- if and (include "kvorum.jwt" $) (not ((.token).privateKey).existingSecret) }}
    {{- fail "auth.token.type=jwt requires auth.token.privateKey.existingSecret, a Secret with the signing key" }}
  {{- end }}
  {{- if and .peer.useAutoTLS (not $.Values.bitnamiRelease) }}
    {{- fail "auth.peer.useAutoTLS requires bitnamiRelease, because self-signed certificates cannot be verified; without it, the chart issues certificates from a CA" }}
  {{- end }}
  {{- if and .peer.useAutoTLS .peer.existingSecret }}
    {{- fail "set only one of auth.peer.useAutoTLS and auth.peer.existingSecret" }}
  {{- end }}
  {{- if and .peer.allowedCN (not .peer.existingSecret) }}
    {{- fail "auth.peer.allowedCN requires auth.peer.existingSecret" }}
  {{- end }}
  {{- if and .peer.existingSecret (eq .peer.existingSecret .client.existingSecret) (eq (default "ca.crt" .peer.caFilename) (default "ca.crt" .client.caFilename)) (not .peer.allowedCN) }}
    {{- fail "clients and peers have the same CA, so any client could join the cluster; use another auth.peer.existingSecret, or set auth.peer.allowedCN" }}
  {{- end }}
{{- end }}

{{- with .Values.backup }}
  {{- if and (not .url) (eq .bootstrap "restore") }}
    {{- fail "backup.bootstrap=restore requires backup.url" }}
  {{- end }}
  {{- if and $.Values.clusterExists (eq .bootstrap "restore") }}
    {{- fail "backup.bootstrap=restore creates a cluster, which clusterExists forbids; set clusterExists=false for the restore" }}
  {{- end }}
  {{- if and .existingClaim (hasPrefix "s3:" .url) }}
    {{- fail "backup.existingClaim requires a backup.url of the form file:///DIR" }}
  {{- end }}
  {{- if hasPrefix "file:///var/lib/etcd/" (print .url "/") }}
    {{- fail "backup.url cannot be on a member's own volume, because all members write one backup, which must outlive them" }}
  {{- end }}
  {{- if and (hasPrefix "file:" .url) (not .existingClaim) (not $.Values.extraVolumeMounts) }}
    {{- fail "a backup.url of the form file:///DIR requires backup.existingClaim, or a shared volume in extraVolumeMounts" }}
  {{- end }}
  {{- if and .s3.roleArn .s3.existingSecret }}
    {{- fail "set only one of backup.s3.roleArn and backup.s3.existingSecret" }}
  {{- end }}
  {{- if and (.proxy).url (.proxy).existingSecret }}
    {{- fail "set only one of backup.proxy.url and backup.proxy.existingSecret" }}
  {{- end }}
{{- end }}

{{- with .Values.serviceAccount }}
  {{- $creates := include "kvorum.createsServiceAccount" $ }}
  {{- if and $.Values.serviceAccountName (or .name $creates) }}
    {{- fail "serviceAccountName names an existing account; remove it to use the values under serviceAccount" }}
  {{- end }}
  {{- if and (or .annotations .labels) (not $creates) }}
    {{- fail "serviceAccount.annotations and serviceAccount.labels require serviceAccount.create; the chart does not change an existing account" }}
  {{- end }}
{{- end }}

{{- /* In revision mode, the server counts each nanosecond of a duration as a revision, as etcd does. */}}
{{- $settings := include "kvorum.memberVariables" . | fromYaml }}
{{- range .Values.extraEnvVars }}{{ $_ := set $settings .name (default "" .value) }}{{ end }}
{{- $retention := $settings.ETCD_AUTO_COMPACTION_RETENTION }}
{{- if and (eq $settings.ETCD_AUTO_COMPACTION_MODE "revision") (regexMatch "^[0-9.a-z]*[1-9][0-9.]*[a-z]" $retention) }}
  {{- fail (printf "the compaction mode revision needs a number of revisions, but the retention is the duration %s, so nothing would be compacted; set autoCompactionRetention to a number such as 10000, or use the mode periodic" $retention) }}
{{- end }}

{{- /* Other charts have no default resources, so a values file may set only one side. */}}
{{- range $resource, $request := (.Values.resources).requests }}
  {{- $limit := get (default dict $.Values.resources.limits) $resource }}
  {{- $maximum := include "kvorum.quantity" $limit | float64 }}
  {{- if and $maximum (gt (include "kvorum.quantity" $request | float64) $maximum) }}
    {{- fail (printf "resources.requests.%s (%v) exceeds resources.limits.%s (%v); Helm merges your values with the chart's defaults, so set both" $resource $request $resource $limit) }}
  {{- end }}
{{- end }}

{{- range .Values.extraEnvVars }}
  {{- if eq .name "ETCD_FORCE_NEW_CLUSTER" }}
    {{- fail "extraEnvVars cannot set ETCD_FORCE_NEW_CLUSTER, because each pod would become a cluster of its own; see \"Recover from quorum loss\" in docs/helm.md" }}
  {{- else if eq .name "ETCD_WAL_DIR" }}
    {{- fail "extraEnvVars cannot set ETCD_WAL_DIR, because a pod has one persistent volume, and its data directory is moved and restored as a whole" }}
  {{- else if and (eq .name "NO_PROXY") (or ($.Values.backup.proxy).url ($.Values.backup.proxy).existingSecret) }}
    {{- fail "extraEnvVars cannot set NO_PROXY with backup.proxy, because peers would use the proxy; use backup.proxy.noProxy" }}
  {{- end }}
{{- end }}

{{- /* An upgrade without the installation's values must not change the members' addresses. */}}
{{- $peerURL := include "kvorum.peerURL" . }}
{{- with lookup "v1" "ConfigMap" .Release.Namespace (print $name "-members") }}
  {{- if ne .data.peerURL $peerURL }}
    {{- fail (printf "the peer URLs cannot change from %s to %s; keep auth.peer.secureTransport and clusterDomain, for example with --reuse-values" .data.peerURL $peerURL) }}
  {{- end }}
  {{- /* Helm would change the Services' selectors before the API server rejects that of the StatefulSet. */}}
  {{- with ((lookup "apps/v1" "StatefulSet" $.Release.Namespace $name).spec).selector }}
    {{- if ne (toJson .matchLabels) (include "kvorum.selectorLabels" $ | fromYaml | toJson) }}
      {{- fail "the labels of the pods cannot change; keep bitnamiRelease and nameOverride, for example with --reuse-values" }}
    {{- end }}
  {{- end }}
{{- else }}
  {{- range (lookup "v1" "ConfigMap" $.Release.Namespace "").items }}
    {{- $owner := dig "metadata" "annotations" "meta.helm.sh/release-name" "" . }}
    {{- $chart := dig "metadata" "labels" "helm.sh/chart" "" . }}
    {{- if and (eq $owner $.Release.Name) (regexMatch (printf "^%s-[0-9]" $.Chart.Name) $chart) (dig "data" "peerURL" "" .) }}
      {{- fail (printf "renaming %s to %s would replace it with an empty cluster; keep nameOverride, fullnameOverride and bitnamiRelease, for example with --reuse-values" (trimSuffix "-members" .metadata.name) $name) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- $name := include "kvorum.fullname" . }}
{{- $peerURL := include "kvorum.peerURL" . }}
{{- $members := list }}
{{- range until (int .Values.replicaCount) }}
  {{- $members = append $members (printf "%s-%d=%s" $name . (replace "ORDINAL" (toString .) $peerURL)) }}
{{- end }}
# A container reads this ConfigMap when it starts. A change does not restart any pod.
apiVersion: v1
kind: ConfigMap
metadata: {{- include "kvorum.metadata" (dict "root" . "suffix" "-members") | nindent 2 }}
data:
  replicas: {{ int .Values.replicaCount | quote }}
  initialCluster: {{ join "," $members | quote }}
  peerURL: {{ quote $peerURL }}
  installation: {{ include "kvorum.installation" . | quote }}
  {{- if include "kvorum.clusterExists" . }}
  clusterExists: "true"
  {{- end }}
  {{- if (.Values.diagnosticMode).enabled }}
  diagnosticMode: "true"
  {{- end }}
  {{- with .Values.backup }}
  {{- if .url }}
  backupBootstrap: {{ .bootstrap }}
  {{- end }}
  {{- if and .url (eq .bootstrap "restore") }}
  restoreTimeline: {{ quote .restore.timeline }}
  restoreRevision: {{ int64 .restore.revision | quote }}
  restoreBumpRevision: {{ int64 .restore.bumpRevision | default 1000000000 | quote }}
  {{- end }}
  {{- end }}

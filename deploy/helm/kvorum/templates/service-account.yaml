{{- if include "kvorum.createsServiceAccount" . }}
{{- $account := .Values.serviceAccount }}
{{- $name := include "kvorum.serviceAccountName" . }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "kvorum.metadata" (dict "root" . "name" $name "labels" $account.labels "annotations" $account.annotations) | nindent 2 }}
automountServiceAccountToken: {{ default false $account.automountServiceAccountToken }}
{{- end }}

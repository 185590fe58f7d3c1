{{- if and (include "kvorum.rbac" .) (not .Values.auth.rbac.existingSecret) }}
{{- $existing := lookup "v1" "Secret" .Release.Namespace (include "kvorum.passwordSecret" . | fromYaml).name }}
{{- $given := .Values.auth.rbac.rootPassword | b64enc }}
{{- $stored := dig "data" "password" "" $existing }}
{{- if and $existing.immutable $given (ne $given $stored) }}
  {{- fail (printf "the Secret %s has a generated root password; change the password with 'etcdctl user passwd root', and delete the Secret, before you set auth.rbac.rootPassword" $existing.metadata.name) }}
{{- end }}
{{- if and (eq .Values.backup.bootstrap "restore") (not (or $given $stored)) }}
  {{- fail "a restored cluster keeps the root password of its backup, so the chart cannot generate one; set auth.rbac.rootPassword or auth.rbac.existingSecret to that password" }}
{{- end }}
# The password is part of the data, so this Secret outlives the release, as the volumes do.
apiVersion: v1
kind: Secret
metadata: {{- include "kvorum.metadata" (dict "root" . "suffix" "-root-password" "annotations" (dict "helm.sh/resource-policy" "keep")) | nindent 2 }}
{{- /* Without `lookup`, every rendering generates another password, which must not replace the first. */}}
{{- if or $existing.immutable (not (or $given $stored)) }}
immutable: true
{{- end }}
data:
  password: {{ or $given $stored (randAlphaNum 32 | b64enc) | quote }}
{{- end }}

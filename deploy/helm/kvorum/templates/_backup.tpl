{{/* The parts of a pod that the continuous backup adds. */}}

{{/* The mounted Secrets, by the variable that names their file. */}}
{{- define "kvorum.backupSecrets" }}
{{- with .Values.backup }}
{{- if and .url .s3.existingSecret }}
AWS_SHARED_CREDENTIALS_FILE: {{ dict "name" "backup-credentials" "secret" .s3.existingSecret "key" .s3.credentialsFilename | toJson }}
{{- end }}
{{- if and .url .s3.existingCASecret }}
AWS_CA_BUNDLE: {{ dict "name" "backup-ca" "secret" .s3.existingCASecret "key" .s3.caFilename | toJson }}
{{- end }}
{{- if and .url .encryption.existingSecret }}
ETCD_BACKUP_KEY_FILE: {{ dict "name" "backup-keys" "secret" .encryption.existingSecret "key" .encryption.keyFilename | toJson }}
{{- end }}
{{- end }}
{{- end }}

{{/* The variables with which the members and the restore drill reach the backup, for kvorum.env. */}}
{{- define "kvorum.backupAccess" }}
{{- with .Values.backup }}
ETCD_BACKUP_URL: {{ include "kvorum.literal" .url | toJson }}
{{- with .s3.endpoint }}
AWS_ENDPOINT_URL: {{ quote . }}
{{- end }}
{{- with .s3.region }}
AWS_REGION: {{ quote . }}
{{- end }}
{{- with .s3.stsEndpoint }}
AWS_ENDPOINT_URL_STS: {{ quote . }}
{{- end }}
{{- with .s3.roleArn }}
AWS_ROLE_ARN: {{ include "kvorum.literal" . | toJson }}
AWS_WEB_IDENTITY_TOKEN_FILE: /secrets/backup-token/file
{{- end }}
{{- with .proxy }}
{{- if or .url .existingSecret }}
{{- $reference := dict "secretKeyRef" (dict "name" .existingSecret "key" (default "url" .existingSecretKey)) }}
ETCD_USE_PROXY_ENVIRONMENT: "true"
HTTP_PROXY: {{ default $reference .url | toJson }}
HTTPS_PROXY: {{ default $reference .url | toJson }}
{{- /* The variables also apply to peer connections and to etcdctl, which must stay direct. */}}
NO_PROXY: {{ concat (list ".svc" (print ".svc." $.Values.clusterDomain)) (default list .noProxy) | join "," | quote }}
{{- end }}
{{- end }}
{{- end }}
{{- range $variable, $file := include "kvorum.backupSecrets" . | fromYaml }}
{{ $variable }}: /secrets/{{ $file.name }}/file
{{- end }}
{{- end }}

{{/* The backup's variables in a member's container, for kvorum.env. */}}
{{- define "kvorum.backupVariables" }}
{{- $members := print (include "kvorum.fullname" .) "-members" }}
{{- if .Values.backup.url }}
{{- include "kvorum.backupAccess" . }}
ETCD_BACKUP_RETENTION: {{ quote .Values.backup.retention }}
{{- with .Values.backup.restorePoints }}
ETCD_BACKUP_RESTORE_POINTS: {{ quote . }}
{{- end }}
ETCD_BACKUP_BASE_INTERVAL: {{ quote .Values.backup.baseInterval }}
{{- /* These keys are optional, because an old pod may restart after the backup was disabled. */}}
ETCD_BACKUP_BOOTSTRAP: {configMapKeyRef: {name: {{ $members }}, key: backupBootstrap, optional: true}}
ETCD_BACKUP_RESTORE_TIMELINE: {configMapKeyRef: {name: {{ $members }}, key: restoreTimeline, optional: true}}
ETCD_BACKUP_RESTORE_REVISION: {configMapKeyRef: {name: {{ $members }}, key: restoreRevision, optional: true}}
ETCD_BACKUP_RESTORE_BUMP_REVISION: {configMapKeyRef: {name: {{ $members }}, key: restoreBumpRevision, optional: true}}
{{- end }}
{{- end }}

{{/* A Secret is mounted as a directory, because the kubelet does not update a subPath. */}}
{{- define "kvorum.backupMounts" }}
{{- range include "kvorum.backupSecrets" . | fromYaml }}
- {name: {{ .name }}, mountPath: /secrets/{{ .name }}, readOnly: true}
{{- end }}
{{- if and .Values.backup.url .Values.backup.s3.roleArn }}
- {name: backup-token, mountPath: /secrets/backup-token, readOnly: true}
{{- end }}
{{- if and .Values.backup.url .Values.backup.existingClaim }}
- {name: backup, mountPath: {{ trimPrefix "file://" .Values.backup.url | quote }}}
{{- end }}
{{- end }}

{{- define "kvorum.backupVolumes" }}
{{- range include "kvorum.backupSecrets" . | fromYaml }}
- name: {{ .name }}
  secret:
    secretName: {{ quote .secret }}
    defaultMode: {{ include "kvorum.secretMode" $ }}
    items: [{key: {{ quote .key }}, path: file}]
{{- end }}
{{- if and .Values.backup.url .Values.backup.s3.roleArn }}
- name: backup-token
  projected:
    sources:
      - serviceAccountToken:
          audience: {{ default "sts.amazonaws.com" .Values.backup.s3.tokenAudience | quote }}
          path: file
{{- end }}
{{- if and .Values.backup.url .Values.backup.existingClaim }}
- name: backup
  persistentVolumeClaim: {claimName: {{ quote .Values.backup.existingClaim }}}
{{- end }}
{{- end }}

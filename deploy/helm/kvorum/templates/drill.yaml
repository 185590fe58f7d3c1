{{- /* The defaults are repeated here, because --reuse-values from an older chart omits them. */}}
{{- $drill := default dict .Values.backup.drill }}
{{- if and .Values.backup.url (ne (toString $drill.enabled) "false") }}

{{- /* A CronJob's name has at most 52 characters. */}}
{{- $name := include "kvorum.fullname" . }}
{{- if gt (len $name) 46 }}{{ $name = printf "%s-%s" (trunc 39 $name) (sha256sum $name | trunc 6) }}{{ end }}

{{- /* extraEnvVars and extraVolumes may hold the members' credentials, or replace their settings. */}}
{{- $variables := include "kvorum.backupAccess" . | fromYaml }}
{{- $defined := deepCopy $variables }}
{{- range .Values.extraEnvVars }}
  {{- $_ := unset $variables .name }}
  {{- $_ = set $defined .name (or .value .valueFrom) }}
{{- end }}
{{- $scratch := set (deepCopy (default (dict "emptyDir" dict) $drill.scratchVolume)) "name" "data" }}
{{- $shared := concat (include "kvorum.backupVolumes" . | fromYamlArray) .Values.extraVolumes }}
{{- $mounts := list (dict "name" "data" "mountPath" "/var/lib/etcd") }}
{{- $hasClaim := false }}
{{- range $volume := $shared }}
  {{- if $volume.persistentVolumeClaim }}{{ $hasClaim = true }}{{ end }}
  {{- range concat (include "kvorum.backupMounts" $ | fromYamlArray) $.Values.extraVolumeMounts }}
    {{- if eq .name $volume.name }}{{ $mounts = append $mounts . }}{{ end }}
  {{- end }}
{{- end }}

{{- /* A ReadWriteOnce claim can be mounted only on the node of the members that use it. */}}
{{- $affinity := pick .Values.affinity "nodeAffinity" }}
{{- if $hasClaim }}
  {{- $selector := dict "matchLabels" (include "kvorum.selectorLabels" . | fromYaml) }}
  {{- $term := dict "weight" 100 "podAffinityTerm" (dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector) }}
  {{- $_ := set $affinity "podAffinity" (dict "preferredDuringSchedulingIgnoredDuringExecution" (list $term)) }}
{{- end }}

{{- /* A member's limit on ephemeral storage does not allow for the scratch space. */}}
{{- $resources := dict }}
{{- range $kind, $amounts := pick (default dict .Values.resources) "requests" "limits" }}
  {{- $_ := set $resources $kind (pick (default dict $amounts) "cpu" "memory") }}
{{- end }}
# Restores the backup into scratch space, and records the result in the backup for the members.
apiVersion: batch/v1
kind: CronJob
metadata: {{- include "kvorum.metadata" (dict "root" . "name" (print $name "-drill")) | nindent 2 }}
spec:
  schedule: {{ default "17 3 * * *" $drill.schedule | quote }}
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 1
  jobTemplate:
    spec:
      backoffLimit: 1
      # A pod that hangs or cannot be scheduled must not block the next drills.
      activeDeadlineSeconds: {{ default 21600 $drill.timeoutSeconds | int }}
      template:
        metadata:
          {{- $labels := set (include "kvorum.instanceLabels" . | fromYaml) "app.kubernetes.io/component" "drill" }}
          labels: {{- merge $labels (default dict $drill.podLabels) .Values.commonLabels | toYaml | nindent 12 }}
          {{- with $drill.podAnnotations }}
          annotations: {{- toYaml . | nindent 12 }}
          {{- end }}
        spec:
          {{- /* With the members' priority, a drill could preempt other pods. */}}
          {{- omit (include "kvorum.podSettings" . | fromYaml) "priorityClassName" | toYaml | nindent 10 }}
          {{- with default $affinity $drill.affinity }}
          affinity: {{- toYaml . | nindent 12 }}
          {{- end }}
          restartPolicy: Never
          containers:
            - name: kvorum
              {{- include "kvorum.containerSettings" . | nindent 14 }}
              command:
                - kvorumutl
                - backup
                - verify
                - $(ETCD_BACKUP_URL)
                {{- if $defined.ETCD_BACKUP_KEY_FILE }}
                - --key-file=$(ETCD_BACKUP_KEY_FILE)
                {{- end }}
                {{- if $defined.ETCD_USE_PROXY_ENVIRONMENT }}
                - --use-proxy-environment=$(ETCD_USE_PROXY_ENVIRONMENT)
                {{- end }}
                - --work-dir=/var/lib/etcd
                - --record
                - --low-priority
              env:
                {{- include "kvorum.env" $variables | trim | nindent 16 }}
                {{- with .Values.extraEnvVars }}
                {{- toYaml . | nindent 16 }}
                {{- end }}
              resources: {{- default $resources $drill.resources | toYaml | nindent 16 }}
              volumeMounts: {{- toYaml $mounts | nindent 16 }}
          volumes: {{- prepend $shared $scratch | toYaml | nindent 12 }}
{{- end }}

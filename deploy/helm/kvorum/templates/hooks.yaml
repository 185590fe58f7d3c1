{{- /*
A rollback runs the hooks that were rendered for the revision that it returns to. A Job therefore
reads the current size when it runs, and everything that it reads is optional, because Argo CD runs
pre-upgrade hooks before the first installation too.
*/}}
{{- define "kvorum.hookJob" }}
{{- $root := .root }}
{{- $name := include "kvorum.fullname" $root }}
{{- $endpoints := list }}
{{- range until (int $root.Values.replicaCount) }}
  {{- $endpoints = append $endpoints (include "kvorum.clientURL" $root | replace "ORDINAL" (toString .)) }}
{{- end }}
{{- $variables := include "kvorum.credentials" (dict "root" $root "optional" true) | fromYaml }}
{{- $_ := set $variables "ETCDCTL_ENDPOINTS" (join "," $endpoints) }}
{{- $_ = set $variables "NAME" $name }}
{{- $_ = set $variables "PEER_URL" (include "kvorum.peerURL" $root) }}
{{- $_ = set $variables "PHASE" .phase }}
{{- $_ = set $variables "REPLICAS" (dict "configMapKeyRef" (dict "name" (print $name "-members") "key" "replicas" "optional" true)) }}
{{- $_ = set $variables "TARGET_REPLICAS" (int $root.Values.replicaCount) }}
{{- $_ = set $variables "TIMEOUT_SECONDS" (int $root.Values.hooks.timeoutSeconds) }}
{{- if .unverified }}
  {{- $_ = set (unset $variables "ETCDCTL_CACERT") "ETCDCTL_INSECURE_SKIP_TLS_VERIFY" "true" }}
{{- end }}
{{- $annotations := dict "helm.sh/hook" .events "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" "helm.sh/hook-output-log-policy" "hook-failed" }}
apiVersion: batch/v1
kind: Job
metadata: {{- include "kvorum.metadata" (dict "root" $root "suffix" .suffix "annotations" $annotations) | nindent 2 }}
spec:
  backoffLimit: 0
  # A pod that could not start in time must not remove members long after Helm has given up.
  activeDeadlineSeconds: {{ add $root.Values.hooks.timeoutSeconds 100 }}
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      {{- $labels := set (include "kvorum.instanceLabels" $root | fromYaml) "app.kubernetes.io/component" "hook" }}
      labels: {{- merge $labels $root.Values.commonLabels | toYaml | nindent 8 }}
      {{- with $root.Values.hooks.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- $settings := set (include "kvorum.podSettings" $root | fromYaml) "automountServiceAccountToken" false }}
      {{- if include "kvorum.createsServiceAccount" $root }}
        {{- $_ = set $settings "serviceAccountName" (print $name "-hook") }}
      {{- end }}
      {{- toYaml $settings | nindent 6 }}
      restartPolicy: Never
      # The shell is process 1 and ignores SIGTERM. It can be killed safely at any point.
      terminationGracePeriodSeconds: 1
      containers:
        - name: hook
          {{- include "kvorum.containerSettings" $root | nindent 10 }}
          # Only the image's own user can enter the image's working directory.
          workingDir: /
          command: {{- include "kvorum.script" (dict "root" $root "file" (default "hook.sh" .script)) | nindent 12 }}
          env: {{- include "kvorum.env" $variables | trim | nindent 12 }}
          resources: {{- toYaml (default dict $root.Values.hooks.resources) | nindent 12 }}
      {{- if $root.Values.auth.client.secureTransport }}
          volumeMounts:
            - {name: root-tls, mountPath: /tls/root, readOnly: true}
      volumes: {{- include "kvorum.tlsVolume" (dict "root" $root "role" "root" "optional" true) | nindent 8 }}
      {{- end }}
{{- end }}

{{- /* With no pods, the members stay in the cluster, and no hook runs. */}}
{{- if gt (int .Values.replicaCount) 0 }}
{{- $before := "pre-upgrade,pre-rollback" }}
{{- $after := "post-upgrade,post-rollback" }}
{{- $etcdPod := include "kvorum.bitnamiPod" (list . 0) | fromJson }}
# Tells a removed member whether its pod is about to be deleted, or may join again.
apiVersion: v1
kind: ConfigMap
{{- $annotations := dict "helm.sh/hook" (print "pre-install," $before) "helm.sh/hook-weight" "-1" }}
metadata: {{- include "kvorum.metadata" (dict "root" . "suffix" "-target" "annotations" $annotations) | nindent 2 }}
data:
  replicas: {{ int .Values.replicaCount | quote }}
{{- if include "kvorum.createsServiceAccount" . }}
---
# The members' account may not exist yet when a hook runs, and a hook needs none of its roles.
apiVersion: v1
kind: ServiceAccount
{{- $annotations = dict "helm.sh/hook" (print (empty $etcdPod | ternary "" "pre-install,") $before ",post-install," $after) "helm.sh/hook-weight" "-1" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
metadata: {{- include "kvorum.metadata" (dict "root" . "suffix" "-hook" "annotations" $annotations) | nindent 2 }}
automountServiceAccountToken: false
{{- end }}
{{- with $etcdPod }}
{{- /* The repetition of a failed installation is an upgrade. */}}
{{- $selfSigned := has (dict "name" "ETCD_AUTO_TLS" "value" "true") (first .spec.containers).env }}
---
{{- include "kvorum.hookJob" (dict "root" $ "suffix" "-pre-adoption" "phase" "before" "events" "pre-install,pre-upgrade" "script" "check-etcd.sh" "unverified" $selfSigned) }}
{{- end }}
---
{{- include "kvorum.hookJob" (dict "root" . "suffix" "-pre-upgrade" "phase" "before" "events" $before) }}
---
{{- include "kvorum.hookJob" (dict "root" . "suffix" "-post-upgrade" "phase" "after" "events" (print "post-install," $after)) }}
---
# Records that the cluster exists, so that pods on empty volumes do not bootstrap another. It must
# follow the Job that waits for a quorum, or it would keep a new cluster from forming.
apiVersion: v1
kind: ConfigMap
{{- $annotations = dict "helm.sh/hook" (print "post-install," $after) "helm.sh/hook-weight" "1" }}
metadata: {{- include "kvorum.metadata" (dict "root" . "suffix" "-bootstrapped" "annotations" $annotations) | nindent 2 }}
data:
  installation: {{ include "kvorum.installation" . | quote }}
{{- end }}

{{- /* Nothing in the pod template may depend on replicaCount, or scaling would restart the pods. */}}
{{- $name := include "kvorum.fullname" . }}
{{- $client := .Values.auth.client }}
{{- $jwt := include "kvorum.jwt" . }}
{{- $roles := concat ($client.secureTransport | ternary (list "server" "root") list) (empty (include "kvorum.peerMTLS" .) | ternary list (list "peer")) }}
{{- $backupVolumes := include "kvorum.backupVolumes" . | trim }}
{{- $variables := include "kvorum.memberVariables" . | fromYaml }}
{{- range .Values.extraEnvVars }}{{ $_ := unset $variables .name }}{{ end }}
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "kvorum.metadata" (dict "root" .) | nindent 2 }}
spec:
  serviceName: {{ $name }}-headless
  replicas: {{ int .Values.replicaCount }}
  # No member of a new or restarted cluster is ready before a quorum is running.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "kvorum.selectorLabels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "kvorum.selectorLabels" . | fromYaml) .Values.podLabels .Values.commonLabels | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "kvorum.podSettings" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ default 90 .Values.terminationGracePeriodSeconds | int }}
      {{- if .Values.affinity }}
      affinity: {{- toYaml .Values.affinity | nindent 8 }}
      {{- else if .Values.podAntiAffinityPreset }}
      {{- $selector := dict "matchLabels" (include "kvorum.selectorLabels" . | fromYaml) }}
      {{- $term := dict "topologyKey" .Values.podAntiAffinityTopologyKey "labelSelector" $selector }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.podAntiAffinityPreset "hard" }}
          requiredDuringSchedulingIgnoredDuringExecution: {{- list $term | toYaml | nindent 12 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: {{- toYaml $term | nindent 16 }}
          {{- end }}
      {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: kvorum
          {{- include "kvorum.containerSettings" . | nindent 10 }}
          command: {{- include "kvorum.script" (dict "root" . "file" "start.sh") | nindent 12 }}
          env:
            {{- include "kvorum.env" $variables | trim | nindent 12 }}
            {{- with .Values.extraEnvVars }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
          startupProbe:
            {{- if include "kvorum.rbac" . }}
            exec:
              command: {{- include "kvorum.script" (dict "root" . "file" "enable-auth.sh") | nindent 16 }}
            {{- else }}
            httpGet: {path: /livez, port: metrics}
            {{- end }}
            {{- omit .Values.startupProbe "enabled" "successThreshold" | toYaml | nindent 12 }}
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            {{- omit .Values.livenessProbe "enabled" "successThreshold" | toYaml | nindent 12 }}
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            {{- if not (hasKey .Values.readinessProbe "initialDelaySeconds") }}
            initialDelaySeconds: 20
            {{- end }}
            {{- omit .Values.readinessProbe "enabled" "successThreshold" | toYaml | nindent 12 }}
          resources: {{- toYaml (default dict .Values.resources) | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/etcd}
            {{- range $roles }}
            - {name: {{ . }}-tls, mountPath: /tls/{{ . }}, readOnly: true}
            {{- end }}
            {{- if $jwt }}
            - {name: token-key, mountPath: /secrets/token, readOnly: true}
            {{- end }}
            {{- with include "kvorum.backupMounts" . | trim }}
            {{- nindent 12 . }}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      {{- if or $roles $jwt $backupVolumes .Values.extraVolumes (not .Values.persistence.enabled) }}
      volumes:
        {{- range $roles }}
        {{- include "kvorum.tlsVolume" (dict "root" $ "role" . "optional" false) | nindent 8 }}
        {{- end }}
        {{- if $jwt }}
        - name: token-key
          secret:
            secretName: {{ quote (.Values.auth.token.privateKey).existingSecret }}
            defaultMode: {{ include "kvorum.secretMode" . }}
        {{- end }}
        {{- if not .Values.persistence.enabled }}
        - {name: data, emptyDir: {}}
        {{- end }}
        {{- with $backupVolumes }}
        {{- nindent 8 . }}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- end }}
  {{- if .Values.persistence.enabled }}
  # No value changes this policy: with Delete, a mistaken replicaCount of 0 would delete all data.
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  volumeClaimTemplates:
    {{- with .Values.persistence }}
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        {{- with .annotations }}
        annotations: {{- toYaml . | nindent 10 }}
        {{- end }}
      spec:
        accessModes: {{ toJson .accessModes }}
        {{- with include "kvorum.storageClass" $ }}
        storageClassName: {{ eq . "-" | ternary "" . | quote }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .size }}}
    {{- end }}
  {{- end }}

{{- $name := print .Release.Name "-etcd" }}
{{- $selector := dict "app.kubernetes.io/name" "etcd" "app.kubernetes.io/instance" .Release.Name }}
{{- if .Values.componentLabel }}{{ $_ := set $selector "app.kubernetes.io/component" "etcd" }}{{ end }}
{{- $labels := toJson $selector }}
{{- $domain := printf "%s-headless.%s.svc.cluster.local" $name .Release.Namespace }}
{{- $client := empty .Values.clientTLS | ternary "http" "https" }}
{{- $peer := empty .Values.peerTLS | ternary "http" "https" }}
{{- $members := list }}
{{- range until (int .Values.replicaCount) }}
  {{- $members = append $members (printf "%s-%d=%s://%s-%d.%s:2380" $name . $peer $name . $domain) }}
{{- end }}
{{- $env := deepCopy .Values.env }}
{{- $secrets := dict "etcd-jwt-token" (list (print $name "-jwt-token") "token") }}
{{- range $port, $prefix := dict "client" "ETCD_" "peer" "ETCD_PEER_" }}
  {{- $tls := get $.Values (print $port "TLS") }}
  {{- if eq $tls "auto" }}
    {{- $_ := set $env (print $prefix "AUTO_TLS") "true" }}
  {{- else if $tls }}
    {{- $_ := set $secrets (printf "etcd-%s-certs" $port) (list $tls $port) }}
    {{- $_ = set $env (print $prefix "CLIENT_CERT_AUTH") "true" }}
    {{- range $variable, $file := dict "CERT_FILE" "cert.pem" "KEY_FILE" "key.pem" "TRUSTED_CA_FILE" "ca.crt" }}
      {{- $_ = set $env (print $prefix $variable) (printf "/opt/bitnami/etcd/certs/%s/%s" $port $file) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- /* The versions with etcd 3.6 mount the password. */}}
{{- $passwordFile := and .Values.password (eq .Values.version "3.6") }}
{{- if $passwordFile }}
  {{- $_ := set $secrets "etcd-secrets" (list $name "root") }}
  {{- $_ = set $env "ETCD_ROOT_PASSWORD_FILE" "/opt/bitnami/etcd/certs/root/etcd-root-password" }}
{{- end }}
{{- if .Values.password }}
apiVersion: v1
kind: Secret
metadata: {name: {{ $name }}, labels: {{ $labels }}}
data: {etcd-root-password: {{ b64enc .Values.password }}}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata: {name: {{ $name }}-jwt-token, labels: {{ $labels }}}
{{- $existing := lookup "v1" "Secret" .Release.Namespace (print $name "-jwt-token") }}
data: {jwt-token.pem: {{ or (dig "data" "jwt-token.pem" "" $existing) (b64enc (genCA "key" 1).Key) }}}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: {{ $name }}, labels: {{ $labels }}}
{{- if .Values.disasterRecovery }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: {{ $name }}-snapshotter, labels: {{ $labels }}}
spec: {accessModes: [ReadWriteMany], resources: {requests: {storage: 2Gi}}}
{{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: {{ $name }}, labels: {{ $labels }}}
spec: {minAvailable: 51%, selector: {matchLabels: {{ $labels }}}}
{{- range $suffix := list "" "-headless" }}
---
apiVersion: v1
kind: Service
metadata: {name: {{ $name }}{{ $suffix }}, labels: {{ $labels }}}
spec:
  {{- if $suffix }}
  clusterIP: None
  publishNotReadyAddresses: true
  {{- else }}
  type: {{ $.Values.serviceType }}
  {{- end }}
  selector: {{ $labels }}
  ports: [{name: client, port: 2379, targetPort: client}, {name: peer, port: 2380, targetPort: peer}]
{{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: {{ $name }}, labels: {{ $labels }}}
spec:
  replicas: {{ .Values.replicaCount }}
  serviceName: {{ $name }}-headless
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete, whenScaled: Delete}
  selector: {matchLabels: {{ $labels }}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}
  template:
    metadata: {labels: {{ $labels }}}
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: false
      securityContext: {fsGroup: 1001}
      volumes:
        {{- range $volume, $secret := $secrets }}
        - {name: {{ $volume }}, secret: {secretName: {{ first $secret }}, defaultMode: 256}}
        {{- end }}
      containers:
        - name: etcd
          image: bitnami-layout:{{ .Values.version }}
          securityContext:
            runAsUser: 1001
            runAsGroup: 1001
            runAsNonRoot: true
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
          ports: [{name: client, containerPort: 2379}, {name: peer, containerPort: 2380}]
          lifecycle: {preStop: {exec: {command: [/opt/bitnami/scripts/etcd/prestop.sh]}}}
          readinessProbe:
            exec: {command: [/opt/bitnami/scripts/etcd/ctl.sh, endpoint, health]}
            timeoutSeconds: 30
          volumeMounts:
            - {name: data, mountPath: /bitnami/etcd}
            {{- range $volume, $secret := $secrets }}
            - {name: {{ $volume }}, mountPath: /opt/bitnami/etcd/certs/{{ last $secret }}}
            {{- end }}
          env:
            - {name: MY_POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: MY_STS_NAME, value: {{ $name }}}
            - {name: ETCD_ON_K8S, value: "yes"}
            - {name: ETCD_NAME, value: $(MY_POD_NAME)}
            - {name: ETCD_DATA_DIR, value: /bitnami/etcd/data}
            - {name: ETCD_CLUSTER_DOMAIN, value: {{ $domain }}}
            - {name: ETCD_LISTEN_CLIENT_URLS, value: "{{ $client }}://0.0.0.0:2379"}
            - {name: ETCD_LISTEN_PEER_URLS, value: "{{ $peer }}://0.0.0.0:2380"}
            - name: ETCD_ADVERTISE_CLIENT_URLS
              value: {{ $client }}://$(MY_POD_NAME).{{ $domain }}:2379,{{ $client }}://{{ $name }}.{{ .Release.Namespace }}.svc.cluster.local:2379
            - {name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "{{ $peer }}://$(MY_POD_NAME).{{ $domain }}:2380"}
            - {name: ETCD_INITIAL_CLUSTER, value: {{ join "," $members | quote }}}
            - {name: ETCD_INITIAL_CLUSTER_STATE, value: new}
            - {name: ETCD_INITIAL_CLUSTER_TOKEN, value: etcd-cluster-k8s}
            - name: ETCD_AUTH_TOKEN
              value: jwt,priv-key=/opt/bitnami/etcd/certs/token/jwt-token.pem,sign-method=RS256,ttl={{ .Values.tokenTTL }}
            {{- if and .Values.password (not $passwordFile) }}
            - {name: ETCD_ROOT_PASSWORD, valueFrom: {secretKeyRef: {name: {{ $name }}, key: etcd-root-password}}}
            {{- end }}
            {{- range $variable, $value := $env }}
            - {name: {{ $variable }}, value: {{ quote $value }}}
            {{- end }}
{{- if .Values.componentLabel }}
---
# Later versions leave a Job behind, which has the same name as a hook of kvorum's chart.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-pre-upgrade
  annotations: {helm.sh/hook: pre-upgrade, helm.sh/hook-delete-policy: before-hook-creation}
spec:
  template:
    spec:
      restartPolicy: Never
      securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: job
          image: bitnami-layout:{{ .Values.version }}
          command: [etcd, --version]
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
{{- end }}

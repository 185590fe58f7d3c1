{{/* The variables of a member's container, as a map for kvorum.env. */}}
{{- define "kvorum.memberVariables" }}
{{- $name := include "kvorum.fullname" . }}
{{- $client := .Values.auth.client }}
{{- $peer := .Values.auth.peer }}
{{- $clientURL := include "kvorum.clientURL" . | replace (print $name "-ORDINAL") "$(ETCD_NAME)" }}
ETCD_NAME: {fieldRef: {fieldPath: metadata.name}}
ETCD_DATA_DIR: /var/lib/etcd/data
ETCD_AUTO_JOIN: "true"
ETCD_AUTO_MAINTENANCE: "true"
ETCD_CLUSTER_EXISTS: {configMapKeyRef: {name: {{ $name }}-members, key: clusterExists, optional: true}}
ETCD_INITIAL_CLUSTER: {configMapKeyRef: {name: {{ $name }}-members, key: initialCluster}}
ETCD_INITIAL_CLUSTER_TOKEN: {{ printf "%s.%s" $name .Release.Namespace | quote }}
ETCD_INITIAL_ADVERTISE_PEER_URLS: {{ include "kvorum.peerURL" . | replace (print $name "-ORDINAL") "$(ETCD_NAME)" }}
ETCD_ADVERTISE_CLIENT_URLS: {{ $clientURL }}
ETCD_LISTEN_CLIENT_URLS: {{ $client.secureTransport | ternary "https" "http" }}://0.0.0.0:2379
ETCD_LISTEN_PEER_URLS: {{ $peer.secureTransport | ternary "https" "http" }}://0.0.0.0:2380
ETCD_LISTEN_METRICS_URLS: http://0.0.0.0:2381
ETCD_AUTO_COMPACTION_MODE: {{ default "periodic" .Values.autoCompactionMode }}
{{- $retention := .Values.autoCompactionRetention }}
ETCD_AUTO_COMPACTION_RETENTION: {{ kindIs "string" $retention | ternary $retention (int64 $retention) | default 0 | quote }}
ETCD_QUOTA_BACKEND_BYTES: {{ int64 .Values.quotaBackendBytes | quote }}
ETCD_LOG_LEVEL: {{ .Values.logLevel }}
{{- if $client.secureTransport }}
ETCD_CERT_FILE: /tls/server/tls.crt
ETCD_KEY_FILE: /tls/server/tls.key
{{- if $client.enableAuthentication }}
ETCD_TRUSTED_CA_FILE: /tls/server/ca.crt
ETCD_CLIENT_CERT_AUTH: "true"
{{- end }}
{{- end }}
{{- if include "kvorum.peerMTLS" . }}
ETCD_PEER_CERT_FILE: /tls/peer/tls.crt
ETCD_PEER_KEY_FILE: /tls/peer/tls.key
ETCD_PEER_TRUSTED_CA_FILE: /tls/peer/ca.crt
ETCD_PEER_CLIENT_CERT_AUTH: "true"
{{- if and $peer.existingSecret $peer.allowedCN }}
ETCD_PEER_CERT_ALLOWED_CN: {{ include "kvorum.literal" (join "," $peer.allowedCN) | toJson }}
{{- end }}
{{- else }}
ETCD_AUTO_JOIN_INSECURE: "true"
{{- if $peer.secureTransport }}
ETCD_PEER_AUTO_TLS: "true"
{{- end }}
{{- end }}
{{- if include "kvorum.jwt" . }}
{{- $token := .Values.auth.token }}
ETCD_AUTH_TOKEN: jwt,priv-key=/secrets/token/{{ default "jwt-token.pem" ($token.privateKey).filename }},sign-method={{ default "RS256" $token.signMethod }},ttl={{ default "10m" $token.ttl }}
{{- end }}
{{- include "kvorum.backupVariables" . }}
ETCDCTL_ENDPOINTS: {{ $clientURL }}
{{ include "kvorum.credentials" (dict "root" . "optional" false) }}
DIAGNOSTIC_MODE: {configMapKeyRef: {name: {{ $name }}-members, key: diagnosticMode, optional: true}}
SERVICE_URL: {{ include "kvorum.serviceURL" . }}
REPLICAS: {configMapKeyRef: {name: {{ $name }}-members, key: replicas}}
TARGET_REPLICAS: {configMapKeyRef: {name: {{ $name }}-target, key: replicas, optional: true}}
INSTALLATION: {configMapKeyRef: {name: {{ $name }}-members, key: installation}}
{{- if .Values.persistence.enabled }}
BOOTSTRAPPED: {configMapKeyRef: {name: {{ $name }}-bootstrapped, key: installation, optional: true}}
{{- end }}
MEMORY_BYTES: {resourceFieldRef: {resource: limits.memory, divisor: "1"}}
MEMORY_PERCENT: {{ int .Values.memoryLimitPercent | quote }}
{{- end }}

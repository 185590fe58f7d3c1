apiVersion: v1
kind: ConfigMap
metadata: {name: {{ .Release.Name }}}
data:
  etcd: {{ .Values.etcd.enabled | ternary "embedded" (join "," .Values.externalEtcd.host) | quote }}

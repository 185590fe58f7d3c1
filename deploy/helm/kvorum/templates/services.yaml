{{- /* Adopted Services must survive the removal of a failed installation, because etcd still uses them. */ -}}
{{- $keep := empty .Values.bitnamiRelease | ternary dict (dict "helm.sh/resource-policy" "keep") -}}
# Clients use this Service, which has only members that are ready.
apiVersion: v1
kind: Service
metadata: {{- include "kvorum.metadata" (dict "root" . "annotations" (merge dict $keep .Values.service.annotations)) | nindent 2 }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "kvorum.selectorLabels" . | nindent 4 }}
  ports:
    - {name: client, port: 2379, targetPort: client}
---
# Members must resolve each other before they are ready.
apiVersion: v1
kind: Service
{{- $labels := dict "app.kubernetes.io/component" (include "kvorum.component" .) }}
metadata: {{- include "kvorum.metadata" (dict "root" . "suffix" "-headless" "labels" $labels "annotations" $keep) | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "kvorum.selectorLabels" . | nindent 4 }}
  ports:
    - {name: client, port: 2379, targetPort: client}
    - {name: peer, port: 2380, targetPort: peer}
    - {name: metrics, port: 2381, targetPort: metrics}

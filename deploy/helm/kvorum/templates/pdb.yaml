{{- $tolerated := div (sub (int .Values.replicaCount) 1) 2 }}
{{- if and .Values.pdb.create (gt $tolerated 0) }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "kvorum.metadata" (dict "root" .) | nindent 2 }}
spec:
  maxUnavailable: {{ min (toString .Values.pdb.maxUnavailable | default 1) $tolerated }}
  selector:
    matchLabels: {{- include "kvorum.selectorLabels" . | nindent 6 }}
{{- end }}

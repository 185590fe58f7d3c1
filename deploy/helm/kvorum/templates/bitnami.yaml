{{- /* Refuses an adoption that would lose data, the quorum or a setting. This file renders no object. */}}
{{- if .Values.bitnamiRelease }}
  {{- $problems := list }}
  {{- if eq .Values.bitnamiRelease .Release.Name }}
    {{- $problems = append $problems "bitnamiRelease: Install this chart under another release name, or Helm would merge the two StatefulSets." }}
  {{- end }}
  {{- if not .Values.persistence.enabled }}
    {{- $problems = append $problems "persistence.enabled: The members would start on empty volumes. Remove this value." }}
  {{- end }}
  {{- if include "kvorum.adopting" . }}
    {{- $problems = concat $problems (include "kvorum.bitnamiHazards" . | fromYamlArray) (include "kvorum.bitnamiServices" . | fromYamlArray) }}
  {{- end }}
  {{- with include "kvorum.bitnamiPod" (list . 0) | fromJson }}
    {{- $problems = concat $problems (include "kvorum.bitnamiVariables" (list $ .) | fromYamlArray) (include "kvorum.bitnamiCredentials" (list $ .) | fromYamlArray) }}
  {{- end }}
  {{- if $problems }}
    {{- fail (printf "cannot adopt the release %s; see docs/helm-bitnami.md:\n- %s" .Values.bitnamiRelease (uniq $problems | join "\n- ")) }}
  {{- end }}
{{- end }}

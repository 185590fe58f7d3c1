{{- /* Rejects the values of other etcd charts that would not have their usual effect. */}}
{{- $problems := list }}

{{- range $rule := .Files.Get "files/foreign-values.yaml" | fromYamlArray }}
  {{- range $path := $rule.paths }}
    {{- $value := (include "kvorum.valueAt" (list $.Values $path) | fromJson).value }}
    {{- $accepted := not (regexReplaceAll `"[^"]*":|""|null|[][{},]` (toJson $value) "") }}
    {{- $disabled := and (kindIs "map" $value) (eq (toJson $value.enabled) "false") }}
    {{- range $rule.accept }}
      {{- if or (eq (toJson .) (toJson $value)) (and $disabled (eq (toJson .) `{"enabled":false}`)) }}
        {{- $accepted = true }}
      {{- end }}
    {{- end }}
    {{- if not $accepted }}
      {{- $problems = append $problems (printf "%s: %s" $path $rule.cause) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- $image := include "kvorum.image" . }}
{{- if regexMatch `^((docker\.io/)?bitnami(legacy)?|quay\.io/coreos|gcr\.io/etcd-development|registry\.k8s\.io)/etcd[:@]` $image }}
  {{- $problems = append $problems (printf "image: %s is etcd's image, and does not contain kvorum. Use the image of docs/containers.md." $image) }}
{{- end }}

{{- /* Bitnami's chart expects other keys in a Secret. Without this check, the pods would never start. */}}
{{- $auth := .Values.auth }}
{{- $keys := list }}
{{- if include "kvorum.rbac" . }}
  {{- $key := (include "kvorum.passwordSecret" . | fromYaml).key }}
  {{- $keys = append $keys (list $auth.rbac.existingSecret "rbac.existingSecretPasswordKey" $key "etcd-root-password") }}
{{- end }}
{{- range $name, $port := pick $auth "client" "peer" }}
  {{- if $port.secureTransport }}
    {{- $keys = append $keys (list $port.existingSecret (print $name ".certFilename") $port.certFilename "cert.pem") }}
    {{- $keys = append $keys (list $port.existingSecret (print $name ".certKeyFilename") $port.certKeyFilename "key.pem") }}
  {{- end }}
{{- end }}
{{- range $keys }}
  {{- $secret := index . 0 }}{{ $path := index . 1 }}{{ $ours := index . 2 }}{{ $theirs := index . 3 }}
  {{- if $secret }}
    {{- $data := default dict (lookup "v1" "Secret" $.Release.Namespace $secret).data }}
    {{- if and (hasKey $data $theirs) (not (hasKey $data $ours)) }}
      {{- $problems = append $problems (printf "auth.%s: The Secret %s has no key %s. Set this value to %s." $path $secret $ours $theirs) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /* An installed release may have such variables, so an upgrade only warns, in NOTES.txt. */}}
{{- if .Release.IsInstall }}
  {{- $problems = concat $problems (include "kvorum.foreignVariables" . | fromYamlArray) }}
{{- end }}

{{- if $problems }}
  {{- fail (printf "these values of other etcd charts are not supported:\n- %s" (join "\n- " $problems)) }}
{{- end }}

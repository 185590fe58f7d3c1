{{- /*
A Secret that exists is reused. Where `lookup` returns nothing, as under `helm template`, every
rendering has new keys; the Secrets are immutable, so that those cannot replace the keys in use.
*/}}
{{- if not .Values.certManager.enabled }}
{{- $name := include "kvorum.fullname" . }}
{{- $days := 3650 }}
{{- range $port, $certificates := include "kvorum.certificates" . | fromYaml }}
{{- $caSuffix := printf "-%s-ca" $port }}
{{- $ca := "" }}
{{- with lookup "v1" "Secret" $.Release.Namespace (print $name $caSuffix) }}
  {{- $ca = buildCustomCert (get .data "tls.crt") (get .data "tls.key") }}
{{- else }}
  {{- $ca = genCA (print $name $caSuffix) $days }}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata: {{- include "kvorum.metadata" (dict "root" $ "suffix" $caSuffix "annotations" (dict "helm.sh/resource-policy" "keep")) | nindent 2 }}
type: kubernetes.io/tls
immutable: true
data:
  tls.crt: {{ b64enc $ca.Cert }}
  tls.key: {{ b64enc $ca.Key }}
{{- range $role, $subject := $certificates }}
{{- $suffix := printf "-%s-tls" $role }}
{{- $names := concat (list $subject.commonName) $subject.dnsNames $subject.ipAddresses | join "," }}
{{- $certificate := "" }}
{{- with lookup "v1" "Secret" $.Release.Namespace (print $name $suffix) }}
  {{- if or (ne (dig "metadata" "annotations" "kvorum/names" "" .) $names) (ne (get .data "ca.crt") (b64enc $ca.Cert)) }}
    {{- fail (printf "the certificate in the Secret %s has other names or another CA than this release needs; to reissue it, delete the Secret, repeat this command and restart the pods; see \"Reissue a certificate\" in docs/helm.md" .metadata.name) }}
  {{- end }}
  {{- $certificate = buildCustomCert (get .data "tls.crt") (get .data "tls.key") }}
{{- else }}
  {{- $certificate = genSignedCert $subject.commonName $subject.ipAddresses $subject.dnsNames $days $ca }}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata: {{- include "kvorum.metadata" (dict "root" $ "suffix" $suffix "annotations" (dict "helm.sh/resource-policy" "keep" "kvorum/names" $names)) | nindent 2 }}
type: kubernetes.io/tls
immutable: true
data:
  ca.crt: {{ b64enc $ca.Cert }}
  tls.crt: {{ b64enc $certificate.Cert }}
  tls.key: {{ b64enc $certificate.Key }}
{{- end }}
{{- end }}
{{- end }}

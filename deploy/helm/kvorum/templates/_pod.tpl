{{/* The parts that the pods of the members, the hooks and the restore drill share. */}}

{{- define "kvorum.podSettings" -}}
{{- $token := .Values.automountServiceAccountToken -}}
automountServiceAccountToken: {{ kindIs "bool" $token | ternary $token (.Values.serviceAccount).automountServiceAccountToken | default false }}
enableServiceLinks: false
securityContext: {{- include "kvorum.securityContext" (list . .Values.podSecurityContext) | nindent 2 }}
{{- with include "kvorum.serviceAccountName" . }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- range $key := list "priorityClassName" "nodeSelector" "tolerations" }}
{{- with get $.Values $key }}
{{ $key }}: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- with include "kvorum.pullSecrets" . | fromYamlArray }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{- define "kvorum.containerSettings" -}}
image: {{ include "kvorum.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext: {{- include "kvorum.securityContext" (list . .Values.containerSecurityContext) | nindent 2 }}
terminationMessagePolicy: FallbackToLogsOnError
{{- end -}}

{{/* The mode of a Secret's files: 0440, or 0444 if no fsGroup gives the container access to them. */}}
{{- define "kvorum.secretMode" -}}
{{- $context := include "kvorum.securityContext" (list . .Values.podSecurityContext) | fromYaml -}}
{{- if or (not (kindIs "invalid" $context.fsGroup)) (include "kvorum.openShift" .) }}288{{ else }}292{{ end -}}
{{- end -}}

{{/* A command that runs a script of files/. Takes a dict of root and file. */}}
{{- define "kvorum.script" -}}
- sh
- -c
- |
  {{- include "kvorum.literal" (.root.Files.Get (print "files/" .file)) | trim | nindent 2 }}
{{- end -}}

{{/*
Variables that map names to a string, or to the dict for valueFrom, as a container's list. Those with
valueFrom come first, so that the strings can refer to them.
*/}}
{{- define "kvorum.env" -}}
{{- range $name, $value := . }}
{{- if kindIs "map" $value }}
- name: {{ $name }}
  valueFrom: {{ toJson $value }}
{{- end }}
{{- end }}
{{- range $name, $value := . }}
{{- if not (kindIs "map" $value) }}
- name: {{ $name }}
  value: {{ toString $value | toJson }}
{{- end }}
{{- end }}
{{- end -}}

{{/* The credentials of etcdctl and kvorumctl, as a map for kvorum.env. Takes a dict of root and optional. */}}
{{- define "kvorum.credentials" -}}
{{- $client := .root.Values.auth.client -}}
{{- $mtls := and $client.secureTransport $client.enableAuthentication -}}
{{- if $client.secureTransport }}
ETCDCTL_CACERT: /tls/root/ca.crt
{{- end }}
{{- if $mtls }}
ETCDCTL_CERT: /tls/root/tls.crt
ETCDCTL_KEY: /tls/root/tls.key
{{- end }}
{{- if include "kvorum.rbac" .root }}
{{- $password := include "kvorum.passwordSecret" .root | fromYaml }}
{{- $_ := set $password "optional" .optional }}
ROOT_PASSWORD: {secretKeyRef: {{ toJson $password }}}
{{- /* Root's certificate is preferred, because it remains valid when the password changes. */}}
{{- if or (not $mtls) (and $client.existingSecret (not $client.existingRootSecret)) }}
ETCDCTL_USER: root
ETCDCTL_PASSWORD: {secretKeyRef: {{ toJson $password }}}
{{- end }}
{{- end }}
{{- end -}}

{{/* The name of the Secret with a certificate. Takes a dict of root and role: server, root or peer. */}}
{{- define "kvorum.tlsSecret" -}}
{{- $auth := .root.Values.auth -}}
{{- $existing := eq .role "peer" | ternary $auth.peer.existingSecret $auth.client.existingSecret -}}
{{- if and $existing (eq .role "root") }}{{ $existing = default $existing $auth.client.existingRootSecret }}{{ end -}}
{{- $suffix := .root.Values.certManager.enabled | ternary "cert" "tls" -}}
{{- default (printf "%s-%s-%s" (include "kvorum.fullname" .root) .role $suffix) $existing -}}
{{- end -}}

{{/* The volume with a certificate. Takes a dict of root, role and optional. */}}
{{- define "kvorum.tlsVolume" -}}
{{- $port := eq .role "peer" | ternary .root.Values.auth.peer .root.Values.auth.client -}}
- name: {{ .role }}-tls
  secret:
    secretName: {{ include "kvorum.tlsSecret" . | quote }}
    optional: {{ .optional }}
    defaultMode: {{ include "kvorum.secretMode" .root }}
    {{- if $port.existingSecret }}
    items:
      - {key: {{ default "ca.crt" $port.caFilename | quote }}, path: ca.crt}
      - {key: {{ quote $port.certFilename }}, path: tls.crt}
      - {key: {{ quote $port.certKeyFilename }}, path: tls.key}
    {{- end }}
{{- end -}}

{{/*
The certificates that the chart or cert-manager issues, by CA and role. Wildcards cover the pods of
any replicaCount. A member checks a peer's source address against the peer's certificate; the name of
the headless Service resolves to all pods, so that check does not depend on reverse DNS.
*/}}
{{- define "kvorum.certificates" -}}
{{- $name := include "kvorum.fullname" . -}}
{{- $pods := include "kvorum.podDomain" . -}}
{{- $service := printf "%s.%s" $name .Release.Namespace -}}
{{- with .Values.auth.client }}
{{- if and .secureTransport (not .existingSecret) }}
{{- $names := list $name $service (print $service ".svc") (print $service ".svc." $.Values.clusterDomain) }}
{{- $names = concat $names (list $pods (print "*." $pods) (printf "*.%s-headless.%s.svc" $name $.Release.Namespace)) }}
client:
  server:
    commonName: {{ $name }}-server
    dnsNames: {{ concat $names (list "localhost") .extraDnsNames | uniq | toJson }}
    ipAddresses: {{ concat (list "127.0.0.1") .extraIpAddresses | uniq | toJson }}
  root: {commonName: root, dnsNames: [], ipAddresses: []}
{{- end }}
{{- end }}
{{- if and (include "kvorum.peerMTLS" .) (not .Values.auth.peer.existingSecret) }}
peer:
  peer:
    commonName: {{ $name }}-peer
    dnsNames: {{ list (print "*." $pods) $pods | toJson }}
    ipAddresses: []
{{- end }}
{{- end -}}

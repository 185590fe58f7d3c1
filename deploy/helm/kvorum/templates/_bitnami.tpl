{{/* Reads the release of Bitnami's etcd chart that is about to be adopted. */}}

{{/* Prints "true" until an installation has created the members' ConfigMap, if `lookup` works. */}}
{{- define "kvorum.adopting" -}}
{{- if .Values.bitnamiRelease -}}
  {{- $connected := hasKey (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "") "items" -}}
  {{- $installed := lookup "v1" "ConfigMap" .Release.Namespace (print (include "kvorum.fullname" .) "-members") -}}
  {{- if and $connected (not $installed) }}true{{ end -}}
{{- end -}}
{{- end -}}

{{/* Prints a pod of Bitnami's chart as JSON, or {}. Takes a list of the root and an ordinal. */}}
{{- define "kvorum.bitnamiPod" -}}
{{- $root := first . -}}
{{- $pod := dict -}}
{{- if include "kvorum.adopting" $root -}}
  {{- with lookup "v1" "Pod" $root.Release.Namespace (printf "%s-%d" (include "kvorum.fullname" $root) (last .)) -}}
    {{- if eq (first .spec.containers).name "etcd" }}{{ $pod = . }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- toJson $pod -}}
{{- end -}}

{{/* Lists the reasons why replacing the pods would endanger the data or the quorum. */}}
{{- define "kvorum.bitnamiHazards" -}}
{{- $problems := list -}}
{{- $name := include "kvorum.fullname" . -}}
{{- $count := int .Values.replicaCount -}}
{{- $pods := dict -}}
{{- range until (add1 $count | int) -}}
  {{- with include "kvorum.bitnamiPod" (list $ .) | fromJson }}{{ $_ := set $pods .metadata.name . }}{{ end -}}
{{- end -}}
{{- if hasKey $pods (printf "%s-%d" $name $count) -}}
  {{- $problems = append $problems (printf "replicaCount: The release has more than %d pods." $count) -}}
{{- end -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
  {{- if ne (dig "metadata" "annotations" "helm.sh/resource-policy" "" .) "keep" -}}
    {{- $problems = append $problems (printf "Helm would delete the StatefulSet %s and its Secrets with the old release. Check the variable labels, and follow \"Protect the members\"." $name) -}}
  {{- end -}}
{{- end -}}
{{- $restores := eq .Values.backup.bootstrap "restore" -}}
{{- if and $pods $restores -}}
  {{- $problems = append $problems "backup.bootstrap: An adoption restores no backup. Remove this value." -}}
{{- end -}}
{{- range $ordinal := until ($restores | ternary 0 $count) -}}
  {{- $podName := printf "%s-%d" $name $ordinal -}}
  {{- $claimName := print "data-" $podName -}}
  {{- $claim := lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claimName -}}
  {{- $size := dig "spec" "resources" "requests" "storage" "" $claim -}}
  {{- $newSize := include "kvorum.quantity" $.Values.persistence.size | float64 -}}
  {{- if or (not $claim) ($claim.metadata).deletionTimestamp -}}
    {{- $problems = append $problems (printf "The claim %s does not exist or is being deleted, so its member would have an empty volume. Check the namespace, bitnamiRelease, nameOverride, fullnameOverride and replicaCount." $claimName) -}}
  {{- else if $claim.metadata.ownerReferences -}}
    {{- $problems = append $problems (printf "The claim %s would be deleted with its owner. Follow \"Protect the members\"." $claimName) -}}
  {{- else if and $newSize (lt $newSize (include "kvorum.quantity" $size | float64)) -}}
    {{- $problems = append $problems (printf "persistence.size: New volumes would be smaller than the old ones. Set it to %s." $size) -}}
  {{- end -}}
  {{- with get $pods $podName -}}
    {{- $ready := false }}{{ $mounted := false -}}
    {{- range .status.conditions }}{{ if and (eq .type "Ready") (eq .status "True") }}{{ $ready = true }}{{ end }}{{ end -}}
    {{- range .spec.volumes }}{{ if eq (toString (.persistentVolumeClaim).claimName) $claimName }}{{ $mounted = true }}{{ end }}{{ end -}}
    {{- if or (not $ready) .metadata.deletionTimestamp -}}
      {{- $problems = append $problems (printf "The pod %s is not ready. Repair the cluster first." $podName) -}}
    {{- end -}}
    {{- if not $mounted -}}
      {{- $problems = append $problems (printf "The pod %s does not keep its data in the claim %s. Migrate with a snapshot instead." $podName $claimName) -}}
    {{- end -}}
    {{- if and ((first .spec.containers).lifecycle).preStop (ne (dig "metadata" "annotations" "kvorum/prestop" "" .) "disarmed") -}}
      {{- $problems = append $problems (printf "The preStop hook of the pod %s would remove its member. Follow \"Protect the members\"." $podName) -}}
    {{- end -}}
    {{- $labels := default dict .metadata.labels -}}
    {{- range $key, $value := include "kvorum.selectorLabels" $ | fromYaml -}}
      {{- if ne (get $labels $key) $value -}}
        {{- $problems = append $problems (printf "The pod %s lacks the label %s=%s. Check bitnamiRelease and nameOverride, and follow \"Protect the members\"." $podName $key $value) -}}
      {{- end -}}
    {{- end -}}
  {{- else -}}
    {{- if $pods }}{{ $problems = append $problems (printf "The pod %s is missing. Check replicaCount, or repair the cluster first." $podName) }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- toYaml $problems -}}
{{- end -}}

{{/* Lists the settings of etcd that the members would lose. Takes a list of the root and a pod. */}}
{{- define "kvorum.bitnamiVariables" -}}
{{- $root := first . -}}
{{- $problems := list -}}
{{- $old := dict -}}
{{- range (first (last .).spec.containers).env -}}
  {{- $value := default "" .value | replace "$(MY_POD_NAME)" "$(ETCD_NAME)" | replace "/opt/bitnami/etcd/certs/token/" "/secrets/token/" -}}
  {{- $_ := set $old .name $value -}}
{{- end -}}
{{- if ne (get $old "ETCD_DATA_DIR") "/bitnami/etcd/data" -}}
  {{- $problems = append $problems "The data is not in /bitnami/etcd/data. Migrate with a snapshot instead." -}}
{{- end -}}
{{- $new := include "kvorum.memberVariables" $root | fromYaml -}}
{{- $rules := $root.Files.Get "files/bitnami-variables.yaml" | fromYaml -}}
{{- $chosen := list -}}
{{- range $root.Values.extraEnvVars }}{{ $chosen = append $chosen .name }}{{ end -}}
{{- range $variable, $rule := $rules.compared -}}
  {{- $before := get $old $variable | default $rule.default -}}
  {{- $after := get $new $variable | default $rule.default -}}
  {{- if $rule.file -}}
    {{- $before = empty $before | ternary "unset" "set" -}}
    {{- $after = empty $after | ternary "unset" "set" -}}
  {{- end -}}
  {{- if and (ne $before $after) (not (has $variable $chosen)) -}}
    {{- $problems = append $problems (printf "%s: %s is %s, but would be %s." $rule.values $variable $before $after) -}}
  {{- end -}}
{{- end -}}
{{- range $variable, $_ := $old -}}
  {{- $known := or (hasKey $new $variable) (hasKey $rules.compared $variable) (has $variable $rules.dropped) (has $variable $chosen) -}}
  {{- if and (hasPrefix "ETCD_" $variable) (not $known) -}}
    {{- $problems = append $problems (printf "extraEnvVars: The pods set %s. Copy it." $variable) -}}
  {{- end -}}
{{- end -}}
{{- toYaml $problems -}}
{{- end -}}

{{/* Lists the problems with the user ID and the Secrets. Takes a list of the root and a pod. */}}
{{- define "kvorum.bitnamiCredentials" -}}
{{- $root := first . }}{{ $pod := (last .).spec -}}
{{- $auth := $root.Values.auth -}}
{{- $problems := list -}}

{{- $user := or ((first $pod.containers).securityContext).runAsUser ($pod.securityContext).runAsUser 1001 | int -}}
{{- $newUser := or $root.Values.containerSecurityContext.runAsUser $root.Values.podSecurityContext.runAsUser | int -}}
{{- if and (ne $user $newUser) (not (include "kvorum.openShift" $root)) -}}
  {{- $problems = append $problems (printf "podSecurityContext.runAsUser: The data belongs to the user %d." $user) -}}
{{- end -}}

{{- /* Each entry has the path of a value, its Secret, the pod's volume with that Secret, and the keys. */ -}}
{{- $secrets := list -}}
{{- if include "kvorum.rbac" $root -}}
  {{- $key := (include "kvorum.passwordSecret" $root | fromYaml).key -}}
  {{- $secrets = append $secrets (list "auth.rbac" $auth.rbac.existingSecret "" (list $key)) -}}
  {{- if not $auth.rbac.existingSecret -}}
    {{- $problems = append $problems "auth.rbac.existingSecret: Name the Secret with the cluster's root password." -}}
  {{- end -}}
{{- end -}}
{{- if include "kvorum.jwt" $root -}}
  {{- $key := default dict $auth.token.privateKey -}}
  {{- $secrets = append $secrets (list "auth.token.privateKey" $key.existingSecret "etcd-jwt-token" (list (default "jwt-token.pem" $key.filename))) -}}
{{- end -}}
{{- $cas := list -}}
{{- range $name, $port := pick $auth "client" "peer" -}}
  {{- if and $port.secureTransport (not $port.useAutoTLS) -}}
    {{- $ca := default "ca.crt" $port.caFilename -}}
    {{- $secrets = append $secrets (list (print "auth." $name) $port.existingSecret (printf "etcd-%s-certs" $name) (list $port.certFilename $port.certKeyFilename $ca)) -}}
    {{- if $port.existingSecret -}}
      {{- $cas = append $cas (dig "data" $ca $name (lookup "v1" "Secret" $root.Release.Namespace $port.existingSecret)) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- if and $auth.client.enableAuthentication (ne (len $cas) (len (uniq $cas))) (not $auth.peer.allowedCN) -}}
  {{- $problems = append $problems "auth.peer.allowedCN: Clients and peers have the same CA. List the common name of the peers' certificate." -}}
{{- end -}}

{{- range $secrets -}}
  {{- $path := index . 0 }}{{ $secret := default "" (index . 1) }}{{ $volume := index . 2 -}}
  {{- range $pod.volumes -}}
    {{- if and (eq .name $volume) (ne .secret.secretName $secret) -}}
      {{- $problems = append $problems (printf "%s.existingSecret: The pods use the Secret %s." $path .secret.secretName) -}}
    {{- end -}}
  {{- end -}}
  {{- range $key := empty $secret | ternary list (index . 3) -}}
    {{- if not (dig "data" $key "" (lookup "v1" "Secret" $root.Release.Namespace $secret)) -}}
      {{- $problems = append $problems (printf "%s: The Secret %s does not exist, or has no key %s." $path $secret $key) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- toYaml $problems -}}
{{- end -}}

{{/* Lists the settings of the Services that this chart would change. Helm keeps all other fields. */}}
{{- define "kvorum.bitnamiServices" -}}
{{- $problems := list -}}
{{- $name := include "kvorum.fullname" . -}}
{{- $ports := dict $name (dict "client" 2379) (print $name "-headless") (dict "client" 2379 "peer" 2380 "metrics" 2381) -}}
{{- range $service, $numbers := $ports -}}
  {{- with (lookup "v1" "Service" $.Release.Namespace $service).spec -}}
    {{- if and (eq $service $name) (ne .type $.Values.service.type) -}}
      {{- $problems = append $problems (printf "service.type: The Service has the type %s." .type) -}}
    {{- end -}}
    {{- range .ports -}}
      {{- $number := get $numbers (toString .name) -}}
      {{- if and $number (ne (int .port) $number) -}}
        {{- $problems = append $problems (printf "The port %s of the Service %s is %d, but this chart needs that name for port %d. Rename the port with kubectl edit." .name $service (int .port) $number) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- toYaml $problems -}}
{{- end -}}

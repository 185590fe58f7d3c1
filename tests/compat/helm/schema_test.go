package helm

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
)

// prerequisites holds the values without which a value, or every value under it, has no effect.
// The longest matching path applies.
var prerequisites = map[string]string{
	"auth.rbac.existingSecretPasswordKey":  ownSecrets,
	"auth.client.existingRootSecret":       ownSecrets,
	"auth.client.certFilename":             ownSecrets,
	"auth.client.certKeyFilename":          ownSecrets,
	"auth.client.caFilename":               ownSecrets,
	"auth.peer.allowedCN":                  ownSecrets,
	"auth.peer.certFilename":               ownSecrets,
	"auth.peer.certKeyFilename":            ownSecrets,
	"auth.peer.caFilename":                 ownSecrets,
	"auth.peer.useAutoTLS":                 `bitnamiRelease: old`,
	"auth.token":                           `auth: {token: {type: jwt, privateKey: {existingSecret: a}}}`,
	"auth.token.type":                      `auth: {token: {privateKey: {existingSecret: a}}}`,
	"autoCompactionMode":                   `autoCompactionRetention: 10`,
	"extraVolumeMounts":                    `extraVolumes: [{name: extra, emptyDir: {}}]`,
	"persistence.ignoreGlobalStorageClass": `global: {storageClass: fast}`,
	"backup":                               s3Backup,
	"backup.url":                           ``,
	"backup.existingClaim": `{backup: {url: "file:///b"}, extraVolumes: [{name: x, emptyDir: {}}],
  extraVolumeMounts: [{name: x, mountPath: /x}]}`,
	"backup.s3.credentialsFilename":  backupSecrets,
	"backup.s3.caFilename":           backupSecrets,
	"backup.s3.tokenAudience":        `backup: {url: "s3://b/p", s3: {roleArn: "arn:a"}}`,
	"backup.encryption.keyFilename":  backupSecrets,
	"backup.proxy.existingSecretKey": backupSecrets,
	"backup.proxy.noProxy":           backupSecrets,
	"backup.restore":                 backupSecrets,
	"metrics.serviceMonitor":         `metrics: {enabled: true}`,
	"metrics.prometheusRule":         `metrics: {enabled: true}`,
}

const (
	s3Backup      = `backup: {url: "s3://b/p"}`
	ownSecrets    = `auth: {rbac: {existingSecret: a}, client: {existingSecret: b}, peer: {existingSecret: c}}`
	backupSecrets = `backup: {url: "s3://b/p", bootstrap: restore, s3: {existingSecret: a, existingCASecret: b},
  encryption: {existingSecret: c}, proxy: {existingSecret: d}}`
)

// samples holds a setting for each value whose type does not suggest one.
var samples = map[string]string{
	"image.registry":               `registry.test`,
	"image.repository":             `team/kvorum`,
	"image.tag":                    `"1.0"`,
	"image.digest":                 `sha256:` + strings.Repeat("a", 64),
	"image.pullSecrets":            `[a, {name: b}]`,
	"clusterDomain":                `cluster.test`,
	"auth.rbac.create":             `true`,
	"auth.rbac.rootPassword":       `secret`,
	"auth.client.extraDnsNames":    `[store.test]`,
	"auth.client.extraIpAddresses": `[192.0.2.1]`,
	"auth.peer.allowedCN":          `[peer]`,
	"auth.peer.useAutoTLS":         `true`,
	"auth.token.type":              `jwt`,
	"auth.token.signMethod":        `ES256`,
	"auth.token.ttl":               `1h`,
	"certManager.issuerRef.name":   `company`,
	"certManager.issuerRef.kind":   `ClusterIssuer`,
	"certManager.issuerRef.group":  `issuers.test`,
	"autoCompactionRetention":      `30m`,
	"extraEnvVars":                 `[{name: ETCD_SNAPSHOT_COUNT, value: "5000"}]`,
	"extraVolumes":                 `[{name: extra, emptyDir: {}}]`,
	"extraVolumeMounts":            `[{name: extra, mountPath: /extra}]`,
	"persistence.storageClass":     `fast`,
	"persistence.accessModes":      `[ReadWriteOncePod]`,
	"persistence.size":             `20Gi`,
	"resources":                    `{limits: {memory: 2Gi}}`,
	"pdb.maxUnavailable":           `0`,
	"podAntiAffinityTopologyKey":   `topology.kubernetes.io/zone`,
	"affinity":                     `{nodeAffinity: {}}`,
	"topologySpreadConstraints":    `[{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, labelSelector: {}}]`,
	"tolerations":                  `[{operator: Exists}]`,
	"podSecurityContext":           `{enabled: true, fsGroup: 1001}`,
	"containerSecurityContext":     `{enabled: true, runAsUser: 1001}`,
	"hooks.resources":              `{limits: {memory: 256Mi}}`,

	"terminationGracePeriodSeconds":               `30`,
	"serviceAccount.create":                       `true`,
	"automountServiceAccountToken":                `true`,
	"metrics.serviceMonitor.enabled":              `false`,
	"metrics.prometheusRule.enabled":              `false`,
	"serviceAccount.automountServiceAccountToken": `true`,

	"backup.url":                 `s3://bucket/prefix`,
	"backup.retention":           `24h`,
	"backup.restorePoints":       `daily=7`,
	"backup.s3.region":           `eu-west-1`,
	"backup.s3.roleArn":          `arn:aws:iam::123456789012:role/backup`,
	"backup.s3.tokenAudience":    `minio`,
	"backup.proxy.url":           `http://proxy.test:3128`,
	"backup.proxy.noProxy":       `[s3.test]`,
	"backup.drill.schedule":      `"@weekly"`,
	"backup.drill.scratchVolume": `{emptyDir: {sizeLimit: 8Gi}}`,
	"backup.drill.resources":     `{limits: {memory: 2Gi}}`,
	"backup.drill.affinity":      `{nodeAffinity: {}}`,
	"backup.restore.timeline":    `latest`,

	"global.imageRegistry":       `mirror.test`,
	"global.imagePullSecrets":    `[mirror]`,
	"global.storageClass":        `fast`,
	"global.defaultStorageClass": `fast`,

	"global.compatibility.openshift.adaptSecurityContext": `force`,
}

var samplesByDefinition = map[string]string{
	"name": `sample`, "label": `sample`, "secretKey": `sample`, "optionalKey": `sample`,
	"duration": `1000h`, "url": `https://sample.test`, "strings": `{sample: "1"}`,
}

// withoutEffect lists the settings that must leave the output unchanged, with the reason.
var withoutEffect = map[string]string{
	`enabled=true`:          "Only a parent chart's condition reads it.",
	`autoCompactionMode=""`: "It selects the default, as in Bitnami's chart.",
}

// walkSchema calls visit for each value, and visitForeign for each value of another chart.
func walkSchema(t testing.TB, visit func(path string, schema node, definition string), visitForeign func(string)) {
	root := chartFile(t, "values.schema.json")
	var walk func(path string, schema node)
	walk = func(path string, schema node) {
		definition := strings.TrimPrefix(schema.at("$ref").text(), "#/definitions/")
		if definition != "" {
			schema = root.at("definitions", definition)
		}
		if schema.at("properties").Value == nil {
			visit(path[1:], schema, definition)
			return
		}
		if schema.at("additionalProperties").Value != false && !strings.HasPrefix(path, ".global") {
			t.Errorf("%s accepts unknown keys", path)
		}
		for key, property := range schema.at("properties").fields() {
			walk(path+"."+key, node{property})
		}
		for pattern := range schema.at("patternProperties").fields() {
			for key := range strings.SplitSeq(strings.Trim(pattern, "^()$"), "|") {
				visitForeign((path + "." + key)[1:])
			}
		}
	}
	walk("", root)
}

// settingsOf returns settings in JSON that differ from a value's default.
func settingsOf(t testing.TB, path string, schema node, definition string, current node) (settings []string) {
	switch {
	case samples[path] != "":
		return []string{toJSON(t, parse(t, samples[path]))}
	case samplesByDefinition[definition] != "":
		return []string{toJSON(t, parse(t, samplesByDefinition[definition]))}
	case schema.at("type").text() == "boolean":
		return []string{fmt.Sprint(current.Value != true)}
	case schema.at("type").text() == "integer":
		number, _ := current.Value.(float64)
		return []string{fmt.Sprint(int64(number) + 1)}
	}
	for _, choice := range schema.at("enum").items() {
		if choice.Value != current.Value {
			settings = append(settings, toJSON(t, choice))
		}
	}
	if len(settings) == 0 {
		t.Errorf("%s needs an entry in samples", path)
	}
	return settings
}

func prerequisitesOf(path string) string {
	for ; ; path = path[:strings.LastIndex(path, ".")] {
		if values, exists := prerequisites[path]; exists || !strings.Contains(path, ".") {
			return values
		}
	}
}

// The walk starts from cert-manager's certificates, because generated ones differ in each rendering.
// The API server lacks the kinds of cert-manager and the Prometheus Operator, and does not check them.
func TestEveryValueChangesTheOutput(t *testing.T) {
	defaults := chartFile(t, "values.yaml")
	defaults.at("certManager").fields()["enabled"] = true
	start := func(t testing.TB, values string) string {
		merged := map[string]any{"certManager": map[string]any{"enabled": true}}
		maps.Copy(merged, parse(t, values).fields())
		return node{merged}.text()
	}
	baselines := map[string]objects{}
	for _, values := range append(slices.Collect(maps.Values(prerequisites)), "") {
		if baselines[values] == nil {
			baselines[values] = render(t, start(t, values))
			expectEqual(t, "a second rendering of "+values, render(t, start(t, values)), baselines[values])
		}
	}

	var rendered sync.Map
	unvisited := maps.Clone(samples)
	t.Run("render", func(t *testing.T) {
		walkSchema(t, func(path string, schema node, definition string) {
			delete(unvisited, path)
			values := prerequisitesOf(path)
			for _, setting := range settingsOf(t, path, schema, definition, defaults.at(strings.Split(path, ".")...)) {
				t.Run(path, func(t *testing.T) {
					t.Parallel()
					all := render(t, start(t, values), "--set-json="+path+"="+setting)
					changed := toJSON(t, all) != toJSON(t, baselines[values])
					expectEqual(t, setting+" changes the output", changed, withoutEffect[path+"="+setting] == "")
					for _, object := range all {
						rendered.Store(object.text(), object.at("apiVersion").text())
					}
				})
			}
		}, func(string) {})
	})
	expectEqual(t, "samples of unknown values", unvisited, map[string]string{})

	var manifest strings.Builder
	for object, version := range rendered.Range {
		if version != "cert-manager.io/v1" && version != "monitoring.coreos.com/v1" {
			fmt.Fprintln(&manifest, object)
		}
	}
	n := newNamespace(t, startAPIServer(t), "walk")
	n.validate(strings.ReplaceAll(manifest.String(), `"namespace":"default"`, `"namespace":"walk"`))
}

package helm

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"kvorum/tests/compat/peers"
)

// releasedChart is the output of `helm package` at that commit.
const releasedChart = "testdata/kvorum-8b0bdf9b.tgz"

func storageClass(set node) any {
	return set.at("spec", "volumeClaimTemplates", "0", "spec", "storageClassName").Value
}

func TestRevisionModeRejectsADuration(t *testing.T) {
	t.Parallel()
	const mode = `{name: ETCD_AUTO_COMPACTION_MODE, value: revision}`
	expectRejections(t, map[string]string{
		`autoCompactionMode: revision`: "the duration 1h",
		`extraEnvVars: [` + mode + `]`: "the duration 1h",

		`{autoCompactionMode: revision, autoCompactionRetention: 0h30m}`: "the duration 0h30m",

		`extraEnvVars: [` + mode + `, {name: ETCD_AUTO_COMPACTION_RETENTION, value: 5m}]`: "the duration 5m",
	})
	for values, want := range map[string]string{
		`{autoCompactionMode: revision, autoCompactionRetention: "1000"}`: "revision 1000",
		`{autoCompactionMode: revision, autoCompactionRetention: 0s}`:     "revision 0s",
		`{autoCompactionMode: "", autoCompactionRetention: ""}`:           "periodic 0",

		`{autoCompactionMode: revision, extraEnvVars: [{name: ETCD_AUTO_COMPACTION_RETENTION, value: "7"}]}`: "revision 7",
	} {
		all := render(t, values, certManager)
		variables := environment(t, all["StatefulSet/kvorum"].container(), "kvorum-0", all)
		expectEqual(t, values, variables["ETCD_AUTO_COMPACTION_MODE"]+" "+variables["ETCD_AUTO_COMPACTION_RETENTION"], want)
	}
}

func TestGlobalValuesOfAParentChart(t *testing.T) {
	t.Parallel()
	parent := t.TempDir()
	peers.Must(t, os.WriteFile(filepath.Join(parent, "Chart.yaml"), []byte(`{apiVersion: v2, name: parent, version: 1.0.0,
  dependencies: [{name: kvorum, version: "*", condition: kvorum.enabled}]}`), 0o600))
	_, err := run(t, os.DevNull, "", "helm", "package", chart, "--destination", filepath.Join(parent, "charts"))
	peers.Must(t, err)
	renderParent := func(global, values string) objects {
		manifest, err := run(t, os.DevNull, "{global: "+global+", kvorum: "+values+"}", "helm", "template", "kvorum",
			parent, "--values=-", "--set=kvorum.enabled=true,kvorum.certManager.enabled=true,kvorum.backup.url=s3://b/p")
		peers.Must(t, err)
		return parseObjects(t, manifest)
	}

	const global = `{imageRegistry: mirror.test, imagePullSecrets: [a, {name: b}], storageClass: fast,
  defaultStorageClass: slow, security: {allowInsecureImages: true}, team: x}`
	all := renderParent(global, `{image: {registry: own.test, pullSecrets: [b, c]}}`)
	for _, name := range []string{"StatefulSet/kvorum", "Job/kvorum-pre-upgrade", "CronJob/kvorum-drill"} {
		expectEqual(t, name, all[name].container().at("image").text(), "mirror.test/kvorum:latest")
		expectEqual(t, name, all[name].pod().at("imagePullSecrets").text(), `[{"name":"a"},{"name":"b"},{"name":"c"}]`)
	}
	expectEqual(t, "class", storageClass(all["StatefulSet/kvorum"]), "fast")

	all = renderParent(global, `{image: {repository: own.test/kvorum}, persistence: {storageClass: own}}`)
	set := all["StatefulSet/kvorum"]
	expectEqual(t, "complete image name", set.container().at("image").text(), "own.test/kvorum:latest")
	expectEqual(t, "own class", storageClass(set), "own")

	// Other families of charts give these names other shapes.
	expectEqual(t, "objects", renderParent(
		`{imageRegistry: null, imagePullSecrets: null, storageClass: {name: x}, compatibility: true}`, `{}`),
		renderParent(`{}`, `{}`))
}

func TestSecurityContextsForOpenShift(t *testing.T) {
	t.Parallel()
	const auto, openShift = "--set=global.compatibility.openshift.adaptSecurityContext=auto", "--api-versions=security.openshift.io/v1"
	for _, test := range []struct {
		args       []string
		user, mode string
	}{
		{[]string{openShift}, "65532", "288"},
		{[]string{auto}, "65532", "288"},
		{[]string{auto, openShift}, "", "288"},
		{[]string{"--set=podSecurityContext.enabled=false"}, "", "292"},
	} {
		all := render(t, s3Backup, append(test.args, certManager)...)
		for _, name := range []string{"StatefulSet/kvorum", "Job/kvorum-pre-upgrade", "CronJob/kvorum-drill"} {
			for _, field := range []string{"runAsUser", "runAsGroup", "fsGroup"} {
				expectEqual(t, name+" "+field, all[name].pod().at("securityContext", field).text(), test.user)
			}
		}
		expectEqual(t, "mode", all["StatefulSet/kvorum"].pod().at("volumes", "0", "secret", "defaultMode").text(), test.mode)
	}
}

func TestForeignValuesAreRejectedWithACause(t *testing.T) {
	t.Parallel()
	var inSchema, inTable, causes, effective, empty []string
	accepted := map[int][]string{}
	walkSchema(t, func(string, node, string) {}, func(path string) { inSchema = append(inSchema, path) })
	for _, rule := range chartFile(t, "files/foreign-values.yaml").items() {
		for _, path := range rule.at("paths").items() {
			inTable = append(inTable, path.text())
			causes = append(causes, "- "+path.text()+": "+rule.at("cause").text()+"\n")
			effective = append(effective, "--set-json="+path.text()+`={"enabled":true,"a":1}`)
			empty = append(empty, "--set-json="+path.text()+`={"a":"","b":[]}`)
			for i, value := range rule.at("accept").items() {
				accepted[i] = append(accepted[i], "--set-json="+path.text()+"="+toJSON(t, value))
			}
		}
	}
	slices.Sort(inSchema)
	slices.Sort(inTable)
	expectEqual(t, "foreign values of the schema", inSchema, inTable)

	_, err := template(t, "", append(effective, certManager)...)
	for _, cause := range causes {
		expectError(t, err, cause)
	}
	want := render(t, "", certManager)
	expectEqual(t, "objects with empty values", render(t, "", append(empty, certManager)...), want)
	for _, args := range accepted {
		expectEqual(t, "objects with accepted values", render(t, "", append(args, certManager)...), want)
	}
}

func TestValuesOfOtherCharts(t *testing.T) {
	t.Parallel()
	expectRejections(t, map[string]string{
		`disasterRecovery: {enabled: true}`:                            "Use backup.url",
		`livenessProbe: {enabled: false}`:                              "cannot be disabled",
		`networkPolicy: {allowExternal: false}`:                        "no NetworkPolicy",
		`auth: {rbac: {allowNoneAuthentication: false}}`:               "Use auth.rbac.create=true",
		`image: {registry: docker.io, repository: bitnami/etcd}`:       "does not contain kvorum",
		`extraEnvVars: [{name: ETCD_ROOT_PASSWORD, value: a}]`:         "Use auth.rbac.rootPassword",
		`extraEnvVars: [{name: ETCD_DISASTER_RECOVERY, value: "yes"}]`: "Use backup.url",
		`resources: {limits: {memory: 256Mi}}`:                         "requests.memory (512Mi) exceeds",
		`resources: {limits: {cpu: 0.1}}`:                              "requests.cpu (200m) exceeds",
	})
	expectEqual(t, "objects", render(t, `
auth: {rbac: {allowNoneAuthentication: true}, client: {useAutoTLS: false, caFilename: ""}}
service: {port: 2379}
persistence: {storageClass: null}
podSecurityContext: {enabled: true}
containerSecurityContext: {enabled: true}
livenessProbe: {enabled: true, successThreshold: 1}
disasterRecovery: {enabled: false, cronjob: {schedule: "@hourly"}}
terminationGracePeriodSeconds: ""
pdb: {maxUnavailable: ""}`, certManager), render(t, "", certManager))
}

func testSecretsOfBitnamisChart(t *testing.T, n namespace) {
	n.kubectl("create", "secret", "generic", "old", "--from-literal=etcd-root-password=a",
		"--from-literal=cert.pem=b", "--from-literal=key.pem=c")
	const secrets = "--set=auth.rbac.existingSecret=old,auth.client.existingSecret=old,auth.peer.secureTransport=false"
	err := n.upgrade(noHooks, secrets)
	expectError(t, err, "auth.rbac.existingSecretPasswordKey: The Secret old has no key password")
	expectError(t, err, "auth.client.certKeyFilename: The Secret old has no key tls.key")
	peers.Must(t, n.upgrade(noHooks, secrets,
		"--set=auth.rbac.existingSecretPasswordKey=,auth.client.certFilename=cert.pem,auth.client.certKeyFilename=key.pem"))
}

func testInstallationKeepsTheGlobalStorageClass(t *testing.T, n namespace) {
	for _, class := range []string{"fast", "other"} {
		peers.Must(t, n.upgrade(noHooks, plaintext, "--set=global.storageClass="+class))
		expectEqual(t, "class", storageClass(n.get("statefulset/kvorum")), "fast")
	}
}

// With --reuse-values, the new chart receives the defaults of the released chart instead of its own.
func testUpgradeFromTheReleasedChart(t *testing.T, n namespace) {
	values := filepath.Join(t.TempDir(), "values.yaml")
	peers.Must(t, os.WriteFile(values, []byte(`
enabled: true
global: {storageClass: fast, imageRegistry: mirror.test, team: x}
auth: {client: {secureTransport: false}, peer: {secureTransport: false}}
backup: {url: "s3://b/p"}
serviceAccountName: own
podAnnotations: {a: "{{ .Release.Name }}"}
extraVolumeMounts: [{name: data, mountPath: /audit, subPath: audit}]
extraEnvVars: [{name: ETCD_ROOT_PASSWORD, value: a}, {name: ETCD_INITIAL_CLUSTER_STATE, value: existing}]`), 0o600))
	_, err := n.upgradeTo(releasedChart, noHooks, "--values", values)
	peers.Must(t, err)

	notes, err := n.upgradeTo(chart, noHooks)
	peers.Must(t, err)
	for _, warning := range []string{"The global storage class fast is not used", "podAnnotations contains a Helm template",
		"extraEnvVars: Only Bitnami's image reads ETCD_ROOT_PASSWORD", "The members ignore ETCD_INITIAL_CLUSTER_STATE"} {
		expectText(t, notes, "WARNING: "+warning)
	}
	set := n.get("statefulset/kvorum")
	expectEqual(t, "class", storageClass(set), nil)
	expectEqual(t, "image", set.container().at("image").text(), "mirror.test/kvorum:latest")
	expectEqual(t, "account", set.pod().at("serviceAccountName").text(), "own")
	expectEqual(t, "readiness delay", set.container().at("readinessProbe", "initialDelaySeconds").text(), "20")

	// Each new value works without its siblings, and the templates' defaults equal those of values.yaml.
	const added = "--set=backup.s3.roleArn=arn:a,backup.proxy.existingSecret=a,serviceAccountName=,serviceAccount.name=b"
	manifest := func() objects { return parseObjects(t, n.must("", "helm", "get", "manifest", "kvorum")) }
	peers.Must(t, n.upgrade(noHooks, added))
	reused := manifest()
	n.must("", "helm", "upgrade", "kvorum", chart, noHooks, "--values", values, added)
	expectEqual(t, "objects", manifest(), reused)

	// Without `lookup`, the API server protects the class, and a value keeps it.
	apply := func(args ...string) error {
		set, err := template(t, "", append(args, "--values", values, "--namespace", n.name,
			"--set-json=extraEnvVars=[]", "--show-only=templates/statefulset.yaml")...)
		peers.Must(t, err)
		_, err = n.try(set, "kubectl", "apply", "--filename=-")
		return err
	}
	expectError(t, apply(), "updates to statefulset spec")
	peers.Must(t, apply("--set=persistence.ignoreGlobalStorageClass=true"))
}

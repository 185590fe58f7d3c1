package helm

import (
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

// Generating RSA keys is the slowest part of rendering, so most tests avoid it.
const (
	certManager = "--set=certManager.enabled=true"
	plaintext   = "--set=auth.client.secureTransport=false,auth.peer.secureTransport=false"
)

// variants holds values that together render every part of the templates for Kubernetes' own kinds.
var variants = map[string]string{
	"defaults": `{}`,
	"minimal": `
replicaCount: 1
auth: {client: {secureTransport: false}, peer: {secureTransport: false}}
persistence: {enabled: false}
backup: {url: "file:///backup", existingClaim: "123", retention: 0}
podAntiAffinityPreset: ""
resources: null`,
	"stopped": `
replicaCount: 0
auth: {rbac: {create: true}, client: {secureTransport: false}, peer: {existingSecret: peer}}
affinity: {nodeAffinity: {}}`,
	"adopted": `
bitnamiRelease: old
auth:
  token: {type: jwt, privateKey: {existingSecret: "123"}}
  client: {secureTransport: false}
  peer: {useAutoTLS: true}`,
	"customized": `
replicaCount: 5
fullnameOverride: a-name-that-has-the-maximum-length-of-48-letters
image: {registry: registry.test, tag: "1.0", pullSecrets: [pull]}
auth:
  rbac: {existingSecret: "123", existingSecretPasswordKey: "true"}
  client: {existingSecret: server, existingRootSecret: root, caFilename: ca.pem}
  peer: {existingSecret: peer, allowedCN: [a, b]}
backup:
  url: s3://bucket/prefix
  s3: {endpoint: "https://s3.test:9000", region: "1", existingSecret: "1", existingCASecret: ca}
  encryption: {existingSecret: keys, keyFilename: "true"}
  bootstrap: restore
  restore: {timeline: latest, revision: 12345678901, bumpRevision: 1000000000}
autoCompactionMode: revision
autoCompactionRetention: 10000000
extraEnvVars: [{name: ETCD_LOG_LEVEL, value: debug}]
extraVolumes: [{name: extra, emptyDir: {}}]
extraVolumeMounts: [{name: extra, mountPath: /extra}]
persistence: {storageClass: "-", annotations: {a: "1"}}
service: {type: NodePort, annotations: {a: "1"}}
podAntiAffinityPreset: hard
topologySpreadConstraints:
  - {maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, labelSelector: {}}
nodeSelector: {a: "1"}
tolerations: [{operator: Exists}]
priorityClassName: high
serviceAccountName: "123"
commonLabels: {a: "1"}
podLabels: {b: "true", app.kubernetes.io/component: ignored}
podAnnotations: {a: "1"}
hooks: {podAnnotations: {a: "1"}}`,
}

// environment resolves a container's variables as the kubelet does, with the objects in `all`.
func environment(t testing.TB, container node, pod string, all objects) map[string]string {
	t.Helper()
	variables := map[string]string{}
	for _, variable := range container.at("env").items() {
		name, from := variable.at("name").text(), variable.at("valueFrom")
		if _, exists := variables[name]; exists {
			t.Errorf("the variable %s is defined twice", name)
		}
		kind, reference, decode := "ConfigMap/", from.at("configMapKeyRef"), node.text
		if reference.Value == nil {
			kind, reference, decode = "Secret/", from.at("secretKeyRef"), node.decoded
		}
		data := all[kind+reference.at("name").text()].at("data", reference.at("key").text())
		switch {
		case from.Value == nil:
			variables[name] = expand(variable.at("value").text(), variables)
		case from.at("fieldRef", "fieldPath").text() == "metadata.name":
			variables[name] = pod
		case from.at("resourceFieldRef", "resource").text() == "limits.memory":
			variables[name] = "1000000000"
		case data.Value != nil:
			variables[name] = decode(data)
		case reference.at("optional").Value != true:
			t.Fatalf("the variable %s refers to nothing: %s", name, from.text())
		}
	}
	return variables
}

// expand replaces $(NAME) and $$ as the kubelet does.
func expand(text string, variables map[string]string) string {
	return regexp.MustCompile(`\$\$|\$\([^)]*\)`).ReplaceAllStringFunc(text, func(match string) string {
		if match == "$$" {
			return "$"
		}
		if value, exists := variables[match[2:len(match)-1]]; exists {
			return value
		}
		return match
	})
}

func TestLint(t *testing.T) {
	t.Parallel()
	for _, values := range variants {
		_, err := run(t, os.DevNull, values, "helm", "lint", "--strict", chart, "--values=-",
			certManager, "--set=metrics.enabled=true")
		peers.Must(t, err)
	}
}

func TestChartHasTheVersionOfTheProject(t *testing.T) {
	project, err := os.ReadFile(filepath.Join(peers.SourceRoot(), "CMakeLists.txt"))
	peers.Must(t, err)
	description, err := os.ReadFile(filepath.Join(chart, "Chart.yaml"))
	peers.Must(t, err)
	want := regexp.MustCompile(`project\(kvorum VERSION (\S+)`).FindStringSubmatch(string(project))[1]
	for _, key := range []string{"version", "appVersion"} {
		expectEqual(t, key+" in Chart.yaml", parse(t, string(description)).at(key).text(), want)
	}
}

// Without the delay, a rollout can be faster than the DNS caches and lose the quorum.
func TestReadinessIsDelayedUnlessAValueOverridesIt(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		`{}`:                                        "20",
		`auth: {peer: {secureTransport: false}}`:    "20",
		variants["adopted"]:                         "20",
		`readinessProbe: {periodSeconds: 1}`:        "20",
		`readinessProbe: {initialDelaySeconds: 0}`:  "0",
		`readinessProbe: {initialDelaySeconds: 45}`: "45",
		// The reused values of a released chart lack the key too.
		`readinessProbe: {initialDelaySeconds: null}`: "20",
	} {
		set := render(t, values, certManager, "--set=fullnameOverride=kvorum")["StatefulSet/kvorum"]
		expectEqual(t, values, set.container().at("readinessProbe", "initialDelaySeconds").text(), want)
	}
}

func TestBadValuesAreRejected(t *testing.T) {
	t.Parallel()
	for values, text := range map[string]string{
		`replicaCount: -1`:                  "/replicaCount",
		`replicaCont: 5`:                    "'replicaCont' not allowed",
		`auth: {rbac: {rootPassword: 1e3}}`: "/auth/rbac/rootPassword",
		`image: {tag: 1.10}`:                "/image/tag",
		`memoryLimitPercent: 100`:           "/memoryLimitPercent",
		`autoCompactionRetention: 1d`:       "/autoCompactionRetention",
		`fullnameOverride: "a\nb: c"`:       "/fullnameOverride",
		`extraEnvVars: [{name: ETCD_FORCE_NEW_CLUSTER, value: "true"}]`:  "a cluster of its own",
		`extraEnvVars: [{name: ETCD_WAL_DIR, value: /wal}]`:              "cannot set ETCD_WAL_DIR",
		`auth: {peer: {allowedCN: [a]}}`:                                 "requires auth.peer.existingSecret",
		`auth: {client: {existingRootSecret: a}}`:                        "requires auth.client.existingSecret",
		`auth: {rbac: {rootPassword: a, existingSecret: b}}`:             "only one of",
		`auth: {client: {existingSecret: a}, peer: {existingSecret: a}}`: "any client could join",
	} {
		_, err := template(t, values, certManager)
		expectError(t, err, text)
	}
	_, err := run(t, os.DevNull, "", "helm", "template", "1st", chart, certManager)
	expectError(t, err, "does not start with a letter")
}

func TestScalingChangesNeitherPodsNorCertificates(t *testing.T) {
	t.Parallel()
	const password = "auth: {rbac: {rootPassword: secret}}"
	three := render(t, password, certManager)
	for count, budget := range map[int]string{0: "", 1: "", 2: "", 3: "1", 4: "1", 5: "2", 9: "3"} {
		all := render(t, password, certManager, replicas(count), "--set=pdb.maxUnavailable=3")
		set := "StatefulSet/kvorum"
		expectEqual(t, "pod template", all[set].at("spec", "template"), three[set].at("spec", "template"))
		for _, name := range []string{"Certificate/kvorum-server", "Certificate/kvorum-peer"} {
			expectEqual(t, name, all[name].at("spec").text(), three[name].at("spec").text())
		}
		list := all["ConfigMap/kvorum-members"].at("data", "initialCluster").text()
		expectEqual(t, "members", strings.Count(list, "="), count)
		expectEqual(t, "budget", all["PodDisruptionBudget/kvorum"].at("spec", "maxUnavailable").text(), budget)
		_, hasHook := all["Job/kvorum-pre-upgrade"]
		expectEqual(t, "the hook exists", hasHook, count > 0)
	}
}

func TestGeneratedCertificates(t *testing.T) {
	t.Parallel()
	all := render(t, "auth: {rbac: {create: true}, client: {extraDnsNames: [store.test]}}")
	verify := func(role, trustedBy, host string, usage x509.ExtKeyUsage) error {
		block, _ := pem.Decode([]byte(all["Secret/kvorum-"+role+"-tls"].at("data", "tls.crt").decoded()))
		certificate, err := x509.ParseCertificate(block.Bytes)
		peers.Must(t, err)
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM([]byte(all["Secret/kvorum-"+trustedBy+"-tls"].at("data", "ca.crt").decoded()))
		_, err = certificate.Verify(
			x509.VerifyOptions{Roots: roots, DNSName: host, KeyUsages: []x509.ExtKeyUsage{usage}})
		return err
	}
	const futurePod = "kvorum-14.kvorum-headless.default.svc.cluster.local"
	for _, host := range []string{futurePod, "kvorum", "kvorum.default.svc", "127.0.0.1", "store.test"} {
		peers.Must(t, verify("server", "root", host, x509.ExtKeyUsageServerAuth))
	}
	peers.Must(t, verify("root", "server", "", x509.ExtKeyUsageClientAuth))
	peers.Must(t, verify("peer", "peer", futurePod, x509.ExtKeyUsageServerAuth))
	peers.Must(t, verify("peer", "peer", "", x509.ExtKeyUsageClientAuth))
	for _, role := range []string{"root", "server"} {
		expectError(t, verify(role, "peer", "", x509.ExtKeyUsageClientAuth), "unknown authority")
	}
}

func TestCertManagerNeverSharesThePeerIssuer(t *testing.T) {
	t.Parallel()
	all := render(t, "certManager: {enabled: true, issuerRef: {name: company, kind: ClusterIssuer}}")
	for _, volume := range all["StatefulSet/kvorum"].pod().at("volumes").items() {
		role := strings.TrimSuffix(volume.at("name").text(), "-tls")
		spec := all["Certificate/kvorum-"+role].at("spec")
		expectEqual(t, "Secret", spec.at("secretName"), volume.at("secret", "secretName"))
		expectEqual(t, "release in the Secret's labels",
			spec.at("secretTemplate", "labels", "app.kubernetes.io/instance").text(), "kvorum")
		issuers := map[string]string{"server": "company", "root": "company", "peer": "kvorum-peer-ca"}
		expectEqual(t, "issuer of "+role, spec.at("issuerRef", "name").text(), issuers[role])
	}
	expectEqual(t, "Secret of the peer CA", all["Issuer/kvorum-peer-ca"].at("spec", "ca", "secretName").text(),
		all["Certificate/kvorum-peer-ca"].at("spec", "secretName").text())
}

func TestValuesStayText(t *testing.T) {
	t.Parallel()
	const text = "0123 \"'\\ {{ .Release.Name }} $(ETCD_NAME) $$(x) $$$ #: é\n- null"
	quoted, err := json.Marshal(text)
	peers.Must(t, err)
	all := render(t, strings.ReplaceAll(`
auth:
  rbac: {rootPassword: TEXT}
  client: {secureTransport: false}
  peer: {existingSecret: peer, allowedCN: [TEXT]}
podAnnotations: {a: TEXT}
quotaBackendBytes: 8589934592
autoCompactionRetention: 10000000
extraEnvVars: [{name: ETCD_LOG_LEVEL, value: debug}]`, "TEXT", string(quoted)))
	set := all["StatefulSet/kvorum"]
	variables := environment(t, set.container(), "kvorum-0", all)
	for name, want := range map[string]string{
		"ROOT_PASSWORD": text, "ETCD_PEER_CERT_ALLOWED_CN": text, "ETCD_LOG_LEVEL": "debug",
		"ETCD_QUOTA_BACKEND_BYTES": "8589934592", "ETCD_AUTO_COMPACTION_RETENTION": "10000000",
	} {
		expectEqual(t, name, variables[name], want)
	}
	expectEqual(t, "annotation", set.at("spec", "template", "metadata", "annotations", "a").text(), text)
	script, err := os.ReadFile(filepath.Join(chart, "files", "start.sh"))
	peers.Must(t, err)
	expectEqual(t, "script", expand(set.container().at("command", "2").text(), variables), string(script))
}

func TestAlertsAreTheProjectsForOneRelease(t *testing.T) {
	t.Parallel()
	source, err := os.ReadFile(filepath.Join(peers.SourceRoot(), "deploy", "monitoring", "alerts.yaml"))
	peers.Must(t, err)
	want := parse(t, string(source)).at("groups", "0", "rules").items()
	all := render(t, "metrics: {enabled: true}", plaintext, "--namespace=team")
	got := all["PrometheusRule/kvorum"].at("spec", "groups", "0", "rules").items()
	if len(got) != len(want) || len(got) == 0 {
		t.Fatalf("got %d rules, want %d", len(got), len(want))
	}
	const scope = `{job="kvorum-headless", namespace="team"`
	unscoped := regexp.MustCompile(`job=~|\bkvorum_\w+\b([^{]|$)`)
	for i, rule := range got {
		expectEqual(t, "annotations", rule.at("annotations"), want[i].at("annotations"))
		if expr := rule.at("expr").text(); !strings.Contains(expr, scope) || unscoped.MatchString(expr) {
			t.Errorf("this rule is not restricted to the release: %s", expr)
		}
	}

	// The ServiceMonitor selects only the headless Service, or members would be counted twice.
	selector := all["ServiceMonitor/kvorum"].at("spec", "selector", "matchLabels")
	for name, selected := range map[string]bool{"kvorum": false, "kvorum-headless": true} {
		expectEqual(t, name, selects(selector, all["Service/"+name]), selected)
	}
}

// selects reports whether an object or a pod template has all of the labels.
func selects(labels, object node) bool {
	for key, value := range labels.fields() {
		if object.at("metadata", "labels", key).Value != value {
			return false
		}
	}
	return true
}

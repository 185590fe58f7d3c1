package helm

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

// The pods that reach the backup. A member also restores it at its first start.
var backupUsers = []string{"StatefulSet/kvorum", "CronJob/kvorum-drill"}

// commandOf returns a container's command after the kubelet's expansion.
func commandOf(container node, variables map[string]string) (command []string) {
	for _, arg := range container.at("command").items() {
		command = append(command, expand(arg.text(), variables))
	}
	return command
}

// volumeAt returns the volume that is mounted at a directory.
func volumeAt(object node, dir string) node {
	for _, mount := range object.container().at("volumeMounts").items() {
		for _, volume := range object.pod().at("volumes").items() {
			if mount.at("mountPath").text() == dir && mount.at("name").text() == volume.at("name").text() {
				return volume
			}
		}
	}
	return node{}
}

func TestDrillHasTheMembersBackupSettings(t *testing.T) {
	t.Parallel()
	all := render(t, `
backup:
  url: s3://b/$(x)?sse=AES256
  s3: {endpoint: "https://s3.test", roleArn: "arn:a", stsEndpoint: "https://sts.test", existingCASecret: ca}
  encryption: {existingSecret: keys}
  proxy: {url: "http://proxy.test:3128", noProxy: [s3.test]}
clusterDomain: cluster.test
priorityClassName: high
resources: {limits: {ephemeral-storage: 10Mi}}
extraEnvVars: [{name: AWS_REGION, value: own}]
extraVolumes: [{name: extra, secret: {secretName: extra}}]
extraVolumeMounts: [{name: extra, mountPath: /extra}]`, certManager)
	set, drill := all["StatefulSet/kvorum"], all["CronJob/kvorum-drill"]
	for _, name := range backupUsers {
		variables := environment(t, all[name].container(), "kvorum-0", all)
		for variable, want := range map[string]string{
			"AWS_ENDPOINT_URL": "https://s3.test", "AWS_ENDPOINT_URL_STS": "https://sts.test", "AWS_REGION": "own",
			"AWS_ROLE_ARN": "arn:a", "AWS_SHARED_CREDENTIALS_FILE": "", "ETCD_USE_PROXY_ENVIRONMENT": "true",
			"HTTPS_PROXY": "http://proxy.test:3128", "NO_PROXY": ".svc,.svc.cluster.test,s3.test",
		} {
			expectEqual(t, name+" "+variable, variables[variable], want)
		}
		mounted := func(variable string) node { return volumeAt(all[name], filepath.Dir(variables[variable])) }
		expectEqual(t, name, mounted("AWS_WEB_IDENTITY_TOKEN_FILE").at("projected", "sources").text(),
			`[{"serviceAccountToken":{"audience":"sts.amazonaws.com","path":"file"}}]`)
		expectEqual(t, name, mounted("AWS_CA_BUNDLE").at("secret", "secretName").text(), "ca")
		expectEqual(t, name, mounted("ETCD_BACKUP_KEY_FILE").at("secret", "secretName").text(), "keys")
		expectEqual(t, name, volumeAt(all[name], "/extra").at("secret", "secretName").text(), "extra")
	}
	expectEqual(t, "command", strings.Join(commandOf(drill.container(), environment(t, drill.container(), "", all)), " "),
		"kvorumutl backup verify s3://b/$(x)?sse=AES256 --key-file=/secrets/backup-keys/file "+
			"--use-proxy-environment=true --work-dir=/var/lib/etcd --record --low-priority")
	expectEqual(t, "scratch space", volumeAt(drill, "/var/lib/etcd").at("emptyDir").text(), "{}")
	expectEqual(t, "pod's context", drill.pod().at("securityContext"), set.pod().at("securityContext"))
	expectEqual(t, "container's context", drill.container().at("securityContext"), set.container().at("securityContext"))
	expectEqual(t, "limits", drill.container().at("resources", "limits").text(), `{"memory":"1Gi"}`)
	expectEqual(t, "priority", drill.pod().at("priorityClassName").Value, nil)
}

func TestNoSelectorMatchesTheDrill(t *testing.T) {
	t.Parallel()
	all := render(t, `
backup: {url: "s3://b/p", drill: {podLabels: {app.kubernetes.io/component: member}}}
metrics: {enabled: true}
podAntiAffinityPreset: hard`, certManager)
	set, drill := all["StatefulSet/kvorum"], all["CronJob/kvorum-drill"]
	expectEqual(t, "component", drill.podTemplate().at("metadata", "labels", "app.kubernetes.io/component").text(), "drill")
	term := set.pod().at("affinity", "podAntiAffinity", "requiredDuringSchedulingIgnoredDuringExecution", "0")
	for name, labels := range map[string]node{
		"Service":          all["Service/kvorum"].at("spec", "selector"),
		"headless Service": all["Service/kvorum-headless"].at("spec", "selector"),
		"StatefulSet":      set.at("spec", "selector", "matchLabels"),
		"budget":           all["PodDisruptionBudget/kvorum"].at("spec", "selector", "matchLabels"),
		"monitor":          all["ServiceMonitor/kvorum"].at("spec", "selector", "matchLabels"),
		"anti-affinity":    term.at("labelSelector", "matchLabels"),
	} {
		expectEqual(t, name+" selects a member", selects(labels, set.podTemplate()), true)
		expectEqual(t, name+" selects the drill", selects(labels, drill.podTemplate()), false)
	}
}

func TestServiceAccounts(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]struct {
		name    string
		created bool
	}{
		`{}`:                      {"", false},
		`serviceAccountName: own`: {"own", false},
		`serviceAccount: {create: false, name: own}`: {"own", false},
		`serviceAccount: {name: own}`:                {"own", true},
		`serviceAccount: {annotations: {role: a}}`:   {"kvorum", true},
	} {
		all := render(t, values, certManager, "--set=backup.url=s3://b/p,automountServiceAccountToken=true")
		_, created := all["ServiceAccount/"+want.name]
		expectEqual(t, values+" creates the account", created, want.created)
		for _, name := range backupUsers {
			expectEqual(t, values+" "+name, all[name].pod().at("serviceAccountName").text(), want.name)
			expectEqual(t, "token of "+name, all[name].pod().at("automountServiceAccountToken").Value, true)
		}

		// A hook can run before the release's objects exist, so it needs an account from an earlier hook.
		for _, job := range []node{all["Job/kvorum-pre-upgrade"], all["Job/kvorum-post-upgrade"]} {
			name := job.pod().at("serviceAccountName").text()
			expectEqual(t, "token of a hook", job.pod().at("automountServiceAccountToken").Value, false)
			if !want.created {
				expectEqual(t, values+" hook", name, want.name)
				continue
			}
			account := all["ServiceAccount/"+name].at("metadata", "annotations")
			expectEqual(t, "weight", account.at("helm.sh/hook-weight").text(), "-1")
			events := strings.Split(account.at("helm.sh/hook").text(), ",")
			for event := range strings.SplitSeq(job.at("metadata", "annotations", "helm.sh/hook").text(), ",") {
				expectEqual(t, "the account exists at "+event, slices.Contains(events, event), true)
			}
		}
	}
	expectRejections(t, map[string]string{
		`serviceAccount: {create: false, annotations: {a: b}}`:    "require serviceAccount.create",
		`{serviceAccountName: a, serviceAccount: {create: true}}`: "names an existing account",
		`backup: {s3: {roleArn: "arn:a", existingSecret: b}}`:     "only one of",
		`backup: {proxy: {url: "http://a", existingSecret: b}}`:   "only one of",
		`backup: {proxy: {url: "http://user:password@a"}}`:        "/backup/proxy/url",

		`{backup: {proxy: {url: "http://a"}}, extraEnvVars: [{name: NO_PROXY, value: b}]}`: "use backup.proxy.noProxy",
	})
}

func TestDrillCommandVerifiesTheBackup(t *testing.T) {
	t.Parallel()
	r := installLocally(t, 1, "--set=backup.existingClaim=claim,backup.url=file://"+t.TempDir())
	peers.Must(t, os.Symlink(peers.Kvorumutl(t), filepath.Join(r.dir, "kvorumutl")))
	r.start(0)
	r.etcdctl(0, "put", "key", "value")

	const scratch = 1 // The volume of a pod that does not exist.
	peers.Must(t, os.Mkdir(r.volume(scratch), 0o700))
	container := r.live["CronJob/kvorum-drill"].container()
	command := commandOf(container, environment(t, container, "", r.live))
	for i := range command {
		command[i] = strings.Replace(command[i], "/var/lib/etcd", r.volume(scratch), 1)
	}
	// The drill fails until the first base snapshot is uploaded.
	peers.Eventually(t, func() string {
		_, err := output(r.command(container, scratch, command...))
		return problem(err)
	})
}

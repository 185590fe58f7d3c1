package helm

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

const restore = "--set=backup.bootstrap=restore"

func TestBackupValuesReachTheServer(t *testing.T) {
	t.Parallel()
	values := variants["customized"]
	noPassword := "--set=auth.rbac.create=false,fullnameOverride=kvorum"
	all := render(t, values, noPassword)
	set := all["StatefulSet/kvorum"]
	variables := environment(t, set.container(), "kvorum-0", all)
	for name, want := range map[string]string{
		"ETCD_BACKUP_URL": "s3://bucket/prefix", "AWS_ENDPOINT_URL": "https://s3.test:9000", "AWS_REGION": "1",
		"ETCD_BACKUP_BOOTSTRAP": "restore", "ETCD_BACKUP_RESTORE_TIMELINE": "latest",
		"ETCD_BACKUP_RESTORE_REVISION": "12345678901", "ETCD_BACKUP_RESTORE_BUMP_REVISION": "1000000000",
	} {
		expectEqual(t, name, variables[name], want)
	}

	// Each file is a key of a Secret, in a mounted directory so that the kubelet updates it.
	files := map[string]string{}
	for _, volume := range set.pod().at("volumes").items() {
		for _, mount := range set.container().at("volumeMounts").items() {
			if mount.at("name").text() != volume.at("name").text() || mount.at("subPath").Value != nil {
				continue
			}
			for _, item := range volume.at("secret", "items").items() {
				files[path.Join(mount.at("mountPath").text(), item.at("path").text())] =
					volume.at("secret", "secretName").text() + "/" + item.at("key").text()
			}
		}
	}
	for name, want := range map[string]string{
		"AWS_SHARED_CREDENTIALS_FILE": "1/credentials", "AWS_CA_BUNDLE": "ca/ca.crt", "ETCD_BACKUP_KEY_FILE": "keys/true",
	} {
		expectEqual(t, name, files[variables[name]], want)
	}

	// Leaving the restore mode restarts no pod, and leaves no setting that the server would reject.
	all = render(t, values, noPassword, "--set=backup.bootstrap=refuse")
	expectEqual(t, "StatefulSet", all["StatefulSet/kvorum"], set)
	variables = environment(t, set.container(), "kvorum-0", all)
	expectEqual(t, "revision", variables["ETCD_BACKUP_RESTORE_REVISION"], "")
}

// With --reuse-values, a release keeps the bumpRevision of 0 that its first chart had.
func TestARestoreBumpsUnlessAVariableDisablesIt(t *testing.T) {
	t.Parallel()
	const name = "ETCD_BACKUP_RESTORE_BUMP_REVISION"
	for values, want := range map[string]string{
		`backup: {restore: {bumpRevision: 0}}`:             "1000000000",
		`backup: {restore: {bumpRevision: 5}}`:             "5",
		`extraEnvVars: [{name: ` + name + `, value: "0"}]`: "0",
	} {
		all := render(t, values, plaintext, restore, "--set=backup.url=s3://b/p")
		expectEqual(t, values, environment(t, all["StatefulSet/kvorum"].container(), "kvorum-0", all)[name], want)
	}
}

func TestBadBackupValuesAreRejected(t *testing.T) {
	t.Parallel()
	for values, text := range map[string]string{
		`backup: {url: "s3://id:secret@bucket"}`:       "/backup/url",
		`backup: {restorePoints: yearly=1}`:            "/backup/restorePoints",
		`backup: {retention: 7d}`:                      "/backup/retention",
		`backup: {bootstrap: restore}`:                 "requires backup.url",
		`backup: {url: "file:///backup"}`:              "requires backup.existingClaim",
		`backup: {url: "file:///var/lib/etcd/backup"}`: "a member's own volume",
		`backup: {url: "s3://b/p", existingClaim: a}`:  "requires a backup.url of the form",

		`{backup: {url: "s3://b/p", bootstrap: restore}, clusterExists: true}`: "set clusterExists=false",

		`{backup: {url: "s3://b/p", bootstrap: restore}, auth: {rbac: {create: true}}}`: "keeps the root password",
	} {
		_, err := template(t, values, certManager)
		expectError(t, err, text)
	}
}

// This test takes its --set flags from the two Helm commands of docs/restore.md.
func testValuesOfTheDisasterRecovery(t *testing.T, n namespace) {
	const timeline = "20260131T080000Z-9f3c02ab"
	page, err := os.ReadFile(filepath.Join(peers.SourceRoot(), "docs", "restore.md"))
	peers.Must(t, err)
	sets := regexp.MustCompile(`(?m)^  --set "?([^"\s]+)`).FindAllStringSubmatch(
		strings.ReplaceAll(string(page), "$timeline", timeline), -1)
	if len(sets) != 2 {
		t.Fatalf("the page has the flags %q; want two", sets)
	}
	setting := func(name string) string { return n.get("configmap/kvorum-members").at("data", name).text() }

	peers.Must(t, n.upgrade(noHooks, plaintext, "--set=backup.url=s3://b/p,backup.restore.revision=7", "--set="+sets[0][1]))
	expectEqual(t, "timeline", setting("restoreTimeline"), timeline)
	peers.Must(t, n.upgrade(noHooks, "--set="+sets[1][1]))
	expectEqual(t, "mode", setting("backupBootstrap"), "refuse")
	expectEqual(t, "generation", n.get("statefulset/kvorum").at("metadata", "generation").text(), "1")
	expectEqual(t, "clusterExists", setting("clusterExists"), "true")
	peers.Must(t, n.upgrade(noHooks, restore, "--set=clusterExists=false"))
	expectEqual(t, "timeline of the next restore", setting("restoreTimeline"), "")
	expectEqual(t, "revision of the next restore", setting("restoreRevision"), "0")
}

func TestARestoreStartsEmptyOnlyBeforeTheClusterHasServed(t *testing.T) {
	t.Parallel()
	for _, count := range []int{1, 3} {
		t.Run(fmt.Sprint(count), func(t *testing.T) {
			t.Parallel()
			pods := []int{0, 1, 2}[:count]
			r := installLocally(t, count, restore, "--set=backup.existingClaim=claim,backup.url=file://"+t.TempDir())
			r.start(pods...)
			r.etcdctl(0, "put", "key", "value")
			r.live = r.render(count, "--set=backup.url=file://"+t.TempDir()) // It includes the record.
			r.loseVolumes(pods...)
			for _, ordinal := range pods {
				r.waitForLog(ordinal, "forbids an empty start")
			}
		})
	}
}

func TestARestoredClusterKeepsItsAuthentication(t *testing.T) {
	t.Parallel()
	for _, count := range []int{1, 3} {
		t.Run(fmt.Sprint(count), func(t *testing.T) {
			t.Parallel()
			pods := []int{0, 1, 2}[:count]
			r := installLocally(t, count, withPassword, "--set=backup.existingClaim=claim,backup.url=file://"+t.TempDir())
			r.start(pods...)
			r.enableAuthentication(0)
			peers.Must(t, r.postUpgrade(r.render(count)))
			r.etcdctl(0, "put", "key", "value")
			peers.Eventually(t, func() string {
				out, err := output(r.command(r.member(), 0, "sh", "-c",
					`curl -s "http://${ETCD_LISTEN_METRICS_URLS#http://}/metrics" | grep ^kvorum_backup_`))
				if !strings.Contains(out, "_revision 2\n") || !strings.Contains(out, "_age_seconds 0\n") {
					return fmt.Sprint("the backup is behind: ", out, err)
				}
				return ""
			})

			for _, ordinal := range pods {
				r.pods[ordinal].kill()
			}
			for _, ordinal := range pods {
				peers.Must(t, os.RemoveAll(r.volume(ordinal)))
			}
			r.live = r.render(count, restore)
			r.start(pods...)
			for _, ordinal := range pods {
				r.enableAuthentication(ordinal)
				expectEqual(t, "value", r.etcdctl(ordinal, "get", "key", "--print-value-only"), "value")
			}
			r.expectBumped()
			peers.Must(t, r.postUpgrade(r.live))
			expectError(t, r.postUpgrade(r.render(count, "--set-literal=auth.rbac.rootPassword=other")),
				"the password of its backup")
		})
	}
}

package healing

// These tests cover the restore drill, and the alarms of a restored cluster.

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

// runDrillService runs the command of kvorum-drill.service, as if `settings` were /etc/default/kvorum.
func runDrillService(t *testing.T, settings map[string]string) ([]byte, error) {
	t.Helper()
	unit, err := os.ReadFile(filepath.Join(peers.SourceRoot(), "deploy", "backup", "kvorum-drill.service"))
	peers.Must(t, err)
	values := func(name string) []string {
		lines := strings.ReplaceAll(string(unit), "\\\n", "")
		return strings.Fields(regexp.MustCompile("(?m)^" + name + "=(.*)$").FindStringSubmatch(lines)[1])
	}
	var args []string
	for _, word := range values("ExecStart")[1:] {
		args = append(args, os.Expand(word, func(name string) string { return settings[name] }))
	}
	cmd := exec.Command(peers.Kvorumutl(t), args...)
	cmd.Env = []string{"TMPDIR=" + t.TempDir()}
	return cmd.CombinedOutput()
}

func TestStatusShowsTheRestoreDrills(t *testing.T) {
	t.Parallel()
	target, keys := t.TempDir(), t.TempDir()
	for _, digit := range []string{"a", "b"} {
		peers.Must(t, os.WriteFile(filepath.Join(keys, digit), []byte(strings.Repeat(digit, 64)), 0o600))
	}
	server := peers.StartKvorum(t, "--backup-url=file://"+target, "--backup-key-file="+keys+"/a")
	type drill struct {
		Revision int64
		Error    string
	}
	type report struct {
		Backup struct {
			Revision                     int64
			LastDrill, LastVerifiedDrill *drill
		}
		Findings []struct{ Code string }
	}
	awaitStatus := func(ready func(report) bool) (got report) {
		t.Helper()
		peers.Eventually(t, func() string {
			kvorumctl := filepath.Join(filepath.Dir(peers.Kvorum(t)), "kvorumctl")
			out, _ := exec.Command(kvorumctl, "status", "--endpoints="+server.URL(), "-w", "json").Output()
			if got = (report{}); json.Unmarshal(out, &got) != nil || !ready(got) {
				return "unexpected status: " + string(out)
			}
			return ""
		})
		return got
	}
	put, err := server.Client(t).Put(peers.WithTimeout(t), "key", "value")
	peers.Must(t, err)
	revision := put.Header.Revision
	got := awaitStatus(func(r report) bool { return r.Backup.Revision == revision })
	if got.Backup.LastDrill != nil || strings.Contains(fmt.Sprint(got.Findings), "drill") {
		t.Errorf("a cluster without drills reports %+v", got)
	}

	for _, key := range []string{"a", "b"} {
		// A member reads the results at its start, and then only once a minute.
		server.Stop()
		out, err := runDrillService(t, map[string]string{
			"ETCD_BACKUP_URL": "file://" + target, "ETCD_BACKUP_KEY_FILE": filepath.Join(keys, key)})
		wrongKey := key == "b"
		if (err != nil) != wrongKey {
			t.Fatalf("the drill with key %s: %v\n%s", key, err, out)
		}
		server.Start()
		got = awaitStatus(func(r report) bool { return r.Backup.LastVerifiedDrill != nil })
		if *got.Backup.LastVerifiedDrill != (drill{Revision: revision}) ||
			strings.Contains(got.Backup.LastDrill.Error, "key file may differ") != wrongKey ||
			strings.Contains(fmt.Sprint(got.Findings), "backup-drill-failed") != wrongKey {
			t.Errorf("key %s: %+v, %+v, %v", key, got.Backup.LastDrill, got.Backup.LastVerifiedDrill, got.Findings)
		}
	}
}

func TestNoAlarmSurvivesARestore(t *testing.T) {
	t.Parallel()
	c, target := newBackedUpCluster(t, 1)
	m := c.members[0]
	m.putBackedUp("key", "old")
	retry(t, m.Alarm, &pb.AlarmRequest{
		Action: pb.AlarmRequest_ACTIVATE, MemberID: 0x1234, Alarm: pb.AlarmType_NOSPACE})
	// A delete is allowed during the alarm, and shows when the backup has reached it.
	revision := retry(t, m.DeleteRange, &pb.DeleteRangeRequest{Key: []byte("key")}).Header.Revision
	peers.Eventually(t, func() string {
		if m.metric("kvorum_backup_revision") < float64(revision) {
			return "the alarm is not in the backup"
		}
		return ""
	})
	snapshot, _ := restoreSnapshot(t, "file://"+target)

	restored := newCluster(t, 1).members[0]
	runTool(t, peers.Kvorumutl(t), "snapshot", "restore", snapshot, "--data-dir", restored.DataDir,
		"--name", restored.Name, "--initial-advertise-peer-urls", restored.PeerURL, initialCluster(restored))
	restored.Launch()
	c.relaunchEmpty(restoreBackup)
	for way, member := range map[string]*member{"kvorumutl": restored, restoreBackup: m} {
		got := retry(t, member.Alarm, &pb.AlarmRequest{Action: pb.AlarmRequest_GET})
		want := revision
		if way == restoreBackup {
			want += recoveryBump
		}
		if len(got.Alarms) > 0 || got.Header.Revision != want {
			t.Errorf("after %s, want revision %d and no alarm: %v", way, want, got)
		}
	}
}

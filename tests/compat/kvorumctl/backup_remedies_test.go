package kvorumctl

// These tests cause the findings about the backup whose remedies have a command.

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"kvorum/tests/compat/peers"
)

// startBackedUp returns a member whose first key is in the backup, and the target's directory.
func startBackedUp(t *testing.T) (*peers.Server, string) {
	t.Helper()
	target := filepath.Join(t.TempDir(), "target")
	peers.Must(t, os.Mkdir(target, 0o700))
	m := startWithKey(t, 1, "--backup-url=file://"+target).Members[0]
	awaitMetricLine(t, m, "kvorum_backup_revision 2")
	return m, target
}

func TestRemedyForAGapInTheBackup(t *testing.T) {
	t.Parallel()
	m, target := startBackedUp(t)
	// A single deletion can come too early for the uploader to report it.
	var remedy string
	peers.Eventually(t, func() string {
		for _, base := range peers.MustValue(filepath.Glob(target + "/v1/*/base/*"))(t) {
			peers.Must(t, os.RemoveAll(base))
		}
		if remedy = remediesOf(t, endpoints(m))["backup-gap"]; remedy == "" {
			return "the status reports no gap"
		}
		return ""
	})
	timeline := filepath.Base(peers.MustValue(filepath.Glob(target + "/v1/*"))(t)[0])
	expectPart(t, runQuoted(t, remedy, "kvorumutl backup list", placeholders{"URL": "file://" + target}), timeline)
}

func TestRemedyForAFailedDrill(t *testing.T) {
	t.Parallel()
	m, target := startBackedUp(t)
	refusalOf(t, peers.Kvorumutl(t), "backup", "verify", "file://"+target, "--record", "--key-file=missing")
	m.Stop() // A start reads the drills at once.
	m.Start()
	expectKept(t, saveQuotedSnapshot(t, awaitRemedy(t, "backup-drill-failed", "", endpoints(m)), "etcdctl", m))
}

func TestRemedyForABackupThatIsBehind(t *testing.T) {
	peers.FullOnly(t) // The finding needs a minute.
	t.Parallel()
	m, target := startBackedUp(t)
	peers.Must(t, os.Rename(target, target+".away"))
	peers.Must(t, os.WriteFile(target, nil, 0o600))
	peers.MustValue(m.Client(t).Put(peers.WithTimeout(t), "later", "1"))(t)
	// One wait would time out before the finding appears.
	peers.Eventually(t, func() string {
		if !tenSecondsBehind.MatchString(m.MetricsText(t)) {
			return "the backup is not behind"
		}
		return ""
	})
	expectKept(t, saveQuotedSnapshot(t, awaitRemedy(t, "backup-behind", "", endpoints(m)), "etcdctl", m))
}

var tenSecondsBehind = regexp.MustCompile(`\nkvorum_backup_age_seconds \d\d`)

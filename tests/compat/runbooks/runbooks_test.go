// Package runbooks runs the operators' scripts of tests/e2e with etcdctl and etcdutl v3.7 in the place
// of Debian's etcdctl 3.4, with which ctest runs them; and what the other pages of docs/ tell them to
// type, on machines of their own.
package runbooks

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/version"

	"kvorum/tests/compat/cluster/netns"
	"kvorum/tests/compat/peers"
)

func TestMain(m *testing.M) {
	// The namespace has no network to download from. A test that needs the program reports an error.
	_, _ = peers.KubernetesToolPath("kube-apiserver")
	peers.RunTestsOffline(func() int {
		if status := netns.Run(m); status != 0 {
			return status
		}
		return min(reportBlocksNotRun(), 1)
	})
}

// report is what a test program of googletest says of its tests.
type report struct {
	Testsuites []struct {
		Name      string
		Testsuite []struct {
			Name, Result string
			Failures     []struct{ Failure string }
		}
	}
}

// environment is ours, with nothing but these tools of etcd's before the rest of PATH.
func environment(t *testing.T) []string {
	t.Helper()
	dir := t.TempDir()
	for _, tool := range []string{"etcdctl", "etcdutl"} {
		if err := os.Symlink(peers.Tool(t, tool), filepath.Join(dir, tool)); err != nil {
			t.Fatal(err)
		}
	}
	return append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"), "KVORUM_BIN="+peers.Kvorum(t))
}

// run runs the suites that the pattern names, as googletest's filters do.
func run(t *testing.T, suites string) report {
	t.Helper()
	program := filepath.Join(filepath.Dir(peers.Kvorum(t)), "tests", "e2e", "runbooks")
	if _, err := os.Stat(program); err != nil {
		t.Fatalf("no runbook to run (build the release preset): %v", err)
	}
	file := filepath.Join(t.TempDir(), "report.json")
	cmd := exec.Command(program, "--gtest_filter="+suites+".*", "--gtest_output=json:"+file)
	cmd.Env = environment(t)
	out, ended := cmd.CombinedOutput()
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatalf("%v, and no report: %v\n%s", ended, err, out)
	}
	var r report
	if err := json.Unmarshal(content, &r); err != nil {
		t.Fatal(err)
	}
	if ended != nil {
		t.Logf("%s ends with %v:\n%s", suites, ended, out)
	}
	return r
}

func TestTheToolsAreThoseOf37(t *testing.T) {
	for _, tool := range []string{"etcdctl", "etcdutl"} {
		cmd := exec.Command("sh", "-c", tool+" version")
		cmd.Env = environment(t)
		if out, err := cmd.Output(); err != nil || !strings.Contains(string(out), tool+" version: "+version.Version+"\n") {
			t.Errorf("%s: %s %v", tool, out, err)
		}
	}
}

// Commands that the release took out of etcdctl are etcdutl's now: only their tests are skipped.
func isOfFormerCommands(suite, test string) bool {
	return suite == "With/RestoreRunbook" && strings.HasSuffix(test, "/etcdctl")
}

func TestRunbook(t *testing.T) {
	for suites, tests := range map[string]int{
		"BackupRunbook": 3, "CompactionRunbook": 3, "*QuotaRunbook": 4, "With/RestoreRunbook": 15,
		"MirrorRunbook": 2, "KubernetesRestoreRunbook": 3,
	} {
		t.Run(strings.Trim(suites, "*"), func(t *testing.T) {
			t.Parallel()
			if suites == "MirrorRunbook" {
				peers.OldEtcd(t)
			}
			seen := 0
			for _, suite := range run(t, suites).Testsuites {
				for _, test := range suite.Testsuite {
					seen++
					t.Run(suite.Name+"."+test.Name, func(t *testing.T) {
						if skip := isOfFormerCommands(suite.Name, test.Name); skip != (test.Result == "SKIPPED") {
							t.Errorf("skipped: %v, not %v", !skip, skip)
						} else if skip {
							t.Skip("not a command of etcdctl 3.7")
						}
						for _, failure := range test.Failures {
							t.Error(failure.Failure)
						}
					})
				}
			}
			if seen < tests {
				t.Errorf("%d tests ran, there were %d", seen, tests)
			}
		})
	}
}

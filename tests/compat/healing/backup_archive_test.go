package healing

// These tests cover what keeps a backup usable for years: restore points, key rotations and a
// second copy.

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"kvorum/tests/compat/peers"
)

const (
	restorePoints = "--backup-restore-points=daily=7,weekly=4,monthly=12"
	uploadedPoint = "uploaded a restore point"
	uploadedBase  = "uploaded a base snapshot"
)

// keyFileText returns a key file with one key for each digit.
func keyFileText(digits string) (text string) {
	for _, digit := range digits {
		text += strings.Repeat(string(digit), 64) + "\n"
	}
	return text
}

func newKeyFile(t *testing.T, digits string) string {
	path := filepath.Join(t.TempDir(), "keys")
	replaceFile(t, path, keyFileText(digits))
	return path
}

// writeUntilExpired writes until the retention has passed `revision`.
func (m *member) writeUntilExpired(url string, revision int64) {
	m.t.Helper()
	oldest := regexp.MustCompile(`restorable: revisions (\d+) `)
	peers.Eventually(m.t, func() string {
		m.putBackedUp("later", "value")
		listed := string(runTool(m.t, peers.Kvorumutl(m.t), "backup", "list", url))
		var first int64
		if match := oldest.FindStringSubmatch(listed); match != nil {
			fmt.Sscan(match[1], &first)
		}
		if first <= revision {
			return listed
		}
		return ""
	})
}

func TestRestorePointsOutlastTheRetention(t *testing.T) {
	t.Parallel()
	for name, program := range map[string]peers.Program{
		"WithoutTheSetting": peers.KvorumProgram, "FormerRelease": peers.FormerKvorumProgram,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url, keys := newDirectoryTarget(t).url, newKeyFile(t, "1")
			m := newClusterAt(t, plainSite, kvorums(1), "--backup-url="+url, "--backup-key-file="+keys,
				"--backup-retention=1s", "--backup-base-interval=1s").start().members[0]
			revision := m.putBackedUp("key", "value")
			m.Stop()
			// A former release would reject the flag, but ignores the variable.
			m.Wrap("env", "ETCD_BACKUP_RESTORE_POINTS=monthly=12")
			m.Start()
			m.awaitLog(uploadedPoint, 0)
			m.Stop()
			m.Becomes(program)
			if program == peers.KvorumProgram {
				m.Wrap("env", "-u", "ETCD_BACKUP_RESTORE_POINTS")
			}
			m.Start()
			m.writeUntilExpired(url, revision+1)
			m.Stop()

			_, restored := restoreSnapshot(t, url, "--key-file", keys, fmt.Sprint("--to-revision=", revision))
			verified := runTool(t, peers.Kvorumutl(t), "backup", "verify", url, "--all", "--key-file", keys)
			if restored != revision || !strings.Contains(string(verified), "restore points: 1") {
				t.Errorf("restored revision %d instead of %d; %s", restored, revision, verified)
			}
		})
	}
}

func TestKeyRotationNeedsNoRestart(t *testing.T) {
	t.Parallel()
	url := newDirectoryTarget(t).url
	c := newClusterAt(t, plainSite, kvorums(3), "--backup-url="+url)
	files := map[*member]string{}
	for _, m := range c.members {
		files[m] = newKeyFile(t, "1")
		m.AddFlags("--backup-key-file=" + files[m])
	}
	leader, _ := c.start().leader()
	leader.putBackedUp("key", "old")
	peers.Must(t, os.Remove(files[leader]))
	leader.awaitStatusText("the previous keys stay in use", true)
	leader.putBackedUp("key", "still old")

	bases := leader.Logged(uploadedBase)
	for _, m := range c.members {
		replaceFile(t, files[m], keyFileText("21"))
	}
	leader.awaitLog(uploadedBase, bases)
	revision := leader.putBackedUp("key", "new")
	leader.awaitStatusText("backup keys", false)
	if _, restored := restoreSnapshot(t, url, "--key-file", newKeyFile(t, "2")); restored != revision {
		t.Errorf("the new key restores revision %d; want %d", restored, revision)
	}
	out, err := runDrillService(t, map[string]string{"ETCD_BACKUP_URL": url, "ETCD_BACKUP_KEY_FILE": newKeyFile(t, "1")})
	if err == nil || !strings.Contains(string(out), "no drill was recorded") {
		t.Errorf("the drill of a retired host returns %v:\n%s", err, out)
	}
}

// secondCopy runs the manual's blocks, with a bucket as the source and a directory as the copy.
type secondCopy struct {
	t                     *testing.T
	url, keys, store      string
	copy, prune, download string
	env                   []string
}

func newSecondCopy(t *testing.T) *secondCopy {
	if _, err := exec.LookPath("rclone"); err != nil {
		peers.Missing(t, "rclone: apt-get install rclone")
	}
	_, endpoint, _ := strings.Cut(newMinioTarget(t).url, "endpoint=")
	block := func(heading string) string {
		return regexp.MustCompile(`--min-age \w+`).ReplaceAllString(peers.CodeBlocks(t, "backup.md", heading)[0], "--min-age 1s")
	}
	s := &secondCopy{
		t: t, url: "s3://bucket/kvorum?endpoint=" + endpoint, keys: newKeyFile(t, "1"), store: t.TempDir(),
		copy: block("Keep a second copy"), prune: block("Limit the size of the copy"), download: block("Restore from the copy"),
	}
	s.env = onlyVariables(t, "PATH="+filepath.Dir(peers.Kvorumutl(t))+":"+os.Getenv("PATH"),
		"AWS_ACCESS_KEY_ID="+s3User, "AWS_SECRET_ACCESS_KEY="+s3Password,
		"RCLONE_CONFIG_PRIMARY_TYPE=s3", "RCLONE_CONFIG_PRIMARY_PROVIDER=Minio", "RCLONE_CONFIG_PRIMARY_ENDPOINT="+endpoint,
		"RCLONE_CONFIG_PRIMARY_ACCESS_KEY_ID="+s3User, "RCLONE_CONFIG_PRIMARY_SECRET_ACCESS_KEY="+s3Password,
		"RCLONE_CONFIG_OFFSITE_TYPE=alias", "RCLONE_CONFIG_OFFSITE_REMOTE="+s.store)
	return s
}

// run runs a script in a new directory with the files of cluster/ that it needs. It returns that directory.
func (s *secondCopy) run(script string) (string, error) {
	variables, _, _ := strings.Cut(s.copy, "\n")
	cmd := exec.Command(s.env[0], slices.Concat(s.env[1:], []string{"bash", "-c", variables + "\n" + script})...)
	cmd.Dir = s.t.TempDir()
	cluster := filepath.Join(cmd.Dir, "cluster")
	peers.Must(s.t, os.CopyFS(cluster, fstest.MapFS{
		"admin.env": {}, "credentials": {}, "cluster.env": {Data: fmt.Appendf(nil, "BACKUP_URL=%q\n", s.url)},
	}))
	peers.Must(s.t, os.Symlink(s.keys, filepath.Join(cluster, "keys")))
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%s%w\n%s", script, err, out)
	}
	return cmd.Dir, nil
}

func (s *secondCopy) mustRun(script string) string {
	s.t.Helper()
	return peers.MustValue(s.run(script))(s.t)
}

// restore downloads the copy, and returns the restored revision.
func (s *secondCopy) restore(flags ...string) int64 {
	s.t.Helper()
	_, revision := restoreSnapshot(s.t, "file://"+s.mustRun(s.download)+"/copy", append(flags, "--key-file", s.keys)...)
	return revision
}

func (s *secondCopy) objects(directory string) []string {
	return peers.MustValue(filepath.Glob(filepath.Join(s.store, "bucket/kvorum/v1/*", directory, "*")))(s.t)
}

// copyUntil repeats the copy until it has `revision`. Every copy with a base snapshot must restore.
func (s *secondCopy) copyUntil(revision int64) {
	s.t.Helper()
	peers.Eventually(s.t, func() string {
		s.mustRun(s.copy)
		if len(s.objects("base")) == 0 || s.restore() < revision {
			return fmt.Sprintf("the copy lacks revision %d", revision)
		}
		return ""
	})
}

func TestSecondCopyWithRclone(t *testing.T) {
	t.Parallel()
	s := newSecondCopy(t)
	m := newClusterAt(t, plainSite, kvorums(1), "--backup-url="+s.url, "--backup-key-file="+s.keys,
		"--backup-base-interval=3s", restorePoints).start().members[0]
	m.awaitLog(uploadedPoint, 0)

	client, stop, stopped := m.Client(t), make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for t.Context().Err() == nil {
			select {
			case <-stop:
				return
			default:
				client.Put(t.Context(), "load", "value")
			}
		}
	}()
	var revision int64
	for range 3 {
		revision = m.header().Revision
		s.copyUntil(revision + 1)
	}
	close(stop)
	<-stopped

	m.Stop()
	m.AddFlags("--backup-retention=1s", "--backup-base-interval=1s")
	m.Start()
	m.writeUntilExpired(s.url, revision)
	revision = m.putBackedUp("key", "last")
	m.Stop()
	s.copyUntil(revision)

	// The pruning spares a restore point that the source has lost.
	bases := s.objects("base")
	_, commands, _ := strings.Cut(s.prune, "\n")
	prune := fmt.Sprintf("timeline=%s\n%s", filepath.Base(filepath.Dir(filepath.Dir(bases[0]))), commands)
	s.mustRun(`rclone delete "$from" --include 'point/*'`)
	s.mustRun(prune)
	if left := s.objects("base"); len(left) >= len(bases) {
		t.Errorf("the pruning has left %q of %q", left, bases)
	}

	s.mustRun(`rclone delete "$from"`)
	s.mustRun(s.copy)
	if _, err := s.run(prune); err == nil {
		t.Error("the pruning has succeeded without a source")
	}
	if last, point := s.restore(), s.restore("--to-revision=1"); last != revision || point != 1 {
		t.Errorf("the copy restores the revisions %d and %d; want %d and 1", last, point, revision)
	}
}

package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

const (
	etcdIsBlocked = "both member and proxy directories exist"
	copyIsRefused = "was replaced by an older copy"
)

// kubeadmUpgrade replays what `kubeadm upgrade` and the kubelet do to one member. It follows
// performEtcdStaticPodUpgrade in Kubernetes' cmd/kubeadm/app/phases/upgrade/staticpods.go.
type kubeadmUpgrade struct {
	t       *testing.T
	cluster *peers.Cluster
	member  *peers.Server
	old     peers.Program
	backup  string
	keys    []string // All acknowledged writes. The backup has only the first.
}

// etcd ignores these variables.
const (
	expectRollback = "ETCD_EXPECT_ROLLBACK"
	delaysVersion  = "KVORUM_DEFAULT_DELAY_VERSION_UPGRADE"
)

// useKubeadmImage sets the variables of the image for kubeadm to "true" or "false".
func useKubeadmImage(t *testing.T, value string) {
	t.Setenv(delaysVersion, value)
	t.Setenv("KVORUM_DEFAULT_AUTO_MAINTENANCE", value)
}

func holdsVersion() bool {
	return os.Getenv(expectRollback) == "true" || os.Getenv(delaysVersion) == "true"
}

// startKubeadmUpgrade copies the directory of a running member, and then starts the new image on it.
func startKubeadmUpgrade(t *testing.T, old peers.Program, size int) *kubeadmUpgrade {
	u := copyRunningMember(t, old, size)
	u.member.Stop()
	u.start(ourProgram)
	u.write("on the new image")
	return u
}

// copyRunningMember starts a cluster, and copies a member's directory between two writes.
func copyRunningMember(t *testing.T, old peers.Program, size int) *kubeadmUpgrade {
	c := peers.StartCluster(t, programs{old}.of(size), "--snapshot-count=10000")
	u := &kubeadmUpgrade{t: t, cluster: c, member: c.Members[0], old: old}
	u.backup = filepath.Join(t.TempDir(), "kubeadm-backup-etcd")
	u.write("before the copy")
	if old != ourProgram {
		// This makes etcd commit the cluster version, which a new member has only just learned.
		_, err := u.member.Client(t).Defragment(peers.WithTimeout(t), u.member.URL())
		must(t, err)
	}
	// The copy fails if a file vanishes, and the operator then repeats the command.
	peers.Eventually(t, func() string {
		must(t, os.RemoveAll(u.backup))
		must(t, os.Mkdir(u.backup, 0o700))
		return copyRecursively(u.member.DataDir, u.backup)
	})
	u.write("after the copy")
	return u
}

// copyRecursively runs kubeadm's command, and returns its error as text.
func copyRecursively(from, to string) string {
	if out, err := exec.Command("cp", "-r", from, to).CombinedOutput(); err != nil {
		return fmt.Sprintf("%v: %s", err, out)
	}
	return ""
}

func (u *kubeadmUpgrade) write(key string) {
	client := u.member.Client(u.t)
	peers.Eventually(u.t, func() string {
		if _, err := client.Put(peers.WithTimeout(u.t), key, "v"); err != nil {
			return err.Error()
		}
		return ""
	})
	u.keys = append(u.keys, key)
}

func (u *kubeadmUpgrade) start(program peers.Program) {
	u.cluster.Run(u.member, program)
	if u.old == peers.Etcd35Program {
		u.member.ExpectClusterVersion("3.5.0")
	} else if u.old == peers.Etcd36Program && holdsVersion() {
		u.member.ExpectClusterVersion("3.6.0")
	}
	u.member.Start()
}

// copyBackNested is the rollback of kubeadm 1.33 to 1.37. Its copy lands beside member/.
func (u *kubeadmUpgrade) copyBackNested() {
	if failure := copyRecursively(u.backup, u.member.DataDir); failure != "" {
		u.t.Fatal(failure)
	}
}

// replaceMemberDir is a rollback by hand, or by a later release.
func (u *kubeadmUpgrade) replaceMemberDir() {
	// A running member may create a file during the removal.
	peers.Eventually(u.t, func() string {
		if err := os.RemoveAll(filepath.Join(u.member.DataDir, "member")); err != nil {
			return err.Error()
		}
		return ""
	})
	contents := filepath.Join(u.backup, filepath.Base(u.member.DataDir)) + "/."
	if failure := copyRecursively(contents, u.member.DataDir); failure != "" {
		u.t.Fatal(failure)
	}
}

// awaitEtcdDatabase waits until etcd can, or cannot, start on the converted directory.
func (u *kubeadmUpgrade) awaitEtcdDatabase(want bool) {
	peers.Eventually(u.t, func() string {
		if want && u.member.Logged("The server is ready to downgrade") == 0 {
			return "the member is not ready to downgrade"
		}
		// This also finds a bbolt file that is still being written.
		files, err := os.ReadDir(filepath.Join(u.member.DataDir, "member", "snap"))
		must(u.t, err)
		for _, file := range files {
			if !want && filepath.Ext(file.Name()) != ".snap" {
				return "member/snap has " + file.Name()
			}
		}
		return ""
	})
}

func (u *kubeadmUpgrade) expectRefusal(program peers.Program) {
	u.t.Helper()
	reason := etcdIsBlocked
	if program == ourProgram {
		reason = copyIsRefused
	}
	before := u.member.LoggedPart(reason)
	u.member.Becomes(program)
	u.member.Launch()
	if code := u.member.WaitExit(); code != 1 || u.member.LoggedPart(reason) == before {
		u.t.Fatalf("exit code %d, want 1 and %q", code, reason)
	}
}

// expectExitOfEtcd checks that etcd needs no marker file to stay off a directory without a bbolt
// file. The kubelet restarts it, and it then finds the file that its first attempt has created.
func (u *kubeadmUpgrade) expectExitOfEtcd() {
	u.t.Helper()
	u.member.Becomes(u.old)
	for range 2 {
		served := u.member.Logged("ready to serve client requests")
		u.member.Launch()
		if code := u.member.WaitExit(); code == 0 || u.member.Logged("ready to serve client requests") > served {
			u.t.Fatalf("etcd has served, and exited with code %d", code)
		}
	}
}

func (u *kubeadmUpgrade) expectAllWrites() {
	u.t.Helper()
	for _, key := range u.keys {
		expect(u.t, u.member, key, "v")
	}
}

// expectRefusalAndRemedy checks that neither image starts on the copy, and then follows the advice.
func (u *kubeadmUpgrade) expectRefusalAndRemedy() {
	u.t.Helper()
	u.expectRefusal(u.old)
	u.expectRefusal(ourProgram)
	if rest := others(u.cluster.Members, u.member); len(rest) > 0 {
		list, err := rest[0].Client(u.t).MemberList(peers.WithTimeout(u.t))
		must(u.t, err)
		for _, listed := range list.Members {
			if listed.Name == u.member.Name {
				memberRemove(u.t, rest[0], listed.ID)
			}
		}
		must(u.t, os.RemoveAll(filepath.Join(u.member.DataDir, "member")))
		u.member.JoinsExisting(rest...)
		memberAdd(u.t, rest[0], u.member)
		u.start(ourProgram)
		u.expectAllWrites()
		u.member.Stop()
		u.start(ourProgram) // The evidence against the former member is gone.
		return
	}
	advice := regexp.MustCompile(`delete (\S+) to continue`)
	match := advice.FindStringSubmatch(u.member.LastLine(copyIsRefused))
	if match == nil {
		u.t.Fatalf("there is no remedy in %q", u.member.LastLine(copyIsRefused))
	}
	must(u.t, os.Remove(match[1]))
	u.start(ourProgram)
	expect(u.t, u.member, u.keys[0], "v")
}

// failedPodWithNestedCopy loses nothing. The old image continues, except for etcd 3.6 after its last
// member was converted by another image than the one for kubeadm.
func failedPodWithNestedCopy(u *kubeadmUpgrade) {
	next := u.old
	if u.old != ourProgram {
		usable := u.old == peers.Etcd35Program || len(u.cluster.Members) > 1 || holdsVersion()
		u.awaitEtcdDatabase(usable)
		if !usable {
			next = ourProgram
		}
	}
	u.member.Stop()
	u.copyBackNested()
	if next != u.old {
		u.expectExitOfEtcd()
	}
	u.start(next)
	u.expectAllWrites()
	u.write("after the rollback")
	u.member.Stop()
	u.start(ourProgram) // The operator tries again.
	u.expectAllWrites()
}

// failedHealthCheck replaces member/ under the new image, and only then restores the old image.
func failedHealthCheck(u *kubeadmUpgrade) {
	u.replaceMemberDir()
	// The exit code depends on whether the member has detected the deletion yet.
	u.member.Terminate()
	u.expectRefusalAndRemedy()
}

func TestAFailedKubeadmUpgradeIsSafeOrLoud(t *testing.T) {
	if peers.OriginalUnderTest(t) {
		t.Skip("needs both programs")
	}
	const v35, v36 = peers.Etcd35Program, peers.Etcd36Program
	for _, test := range []struct {
		name  string
		fail  func(*kubeadmUpgrade)
		old   peers.Program
		size  int
		short bool
	}{
		{"nested/3.5", failedPodWithNestedCopy, v35, 1, true},
		{"nested/3.5", failedPodWithNestedCopy, v35, 3, false},
		{"nested/3.6", failedPodWithNestedCopy, v36, 1, false},
		{"nested/3.6", failedPodWithNestedCopy, v36, 3, false},
		{"nested/kvorum", failedPodWithNestedCopy, ourProgram, 1, false},
		{"nested/kvorum", failedPodWithNestedCopy, ourProgram, 3, false},
		{"running/3.5", failedHealthCheck, v35, 1, true},
		{"running/3.5", failedHealthCheck, v35, 3, false},
		{"running/3.6", failedHealthCheck, v36, 1, false},
		{"running/3.6", failedHealthCheck, v36, 3, false},
		{"running/kvorum", failedHealthCheck, ourProgram, 1, false},
		{"running/kvorum", failedHealthCheck, ourProgram, 3, false},
	} {
		if testing.Short() && !test.short {
			continue
		}
		t.Run(fmt.Sprintf("%s/%d", test.name, test.size), func(t *testing.T) {
			test.fail(startKubeadmUpgrade(t, test.old, test.size))
		})
	}
}

func TestTheKubeadmImageSurvivesARollback(t *testing.T) {
	if peers.OriginalUnderTest(t) {
		t.Skip("needs both programs")
	}
	useKubeadmImage(t, "true")
	t.Run("etcd 3.6 continues after its only member was converted", func(t *testing.T) {
		u := startKubeadmUpgrade(t, peers.Etcd36Program, 1)
		peers.Eventually(t, func() string {
			if u.member.LoggedPart("delaying the update of the cluster version") == 0 {
				return "the leader has not checked the versions yet"
			}
			return ""
		})
		failedPodWithNestedCopy(u)
	})
}

func TestExpectRollbackRefusesACopyOfAStoppedMember(t *testing.T) {
	if peers.OriginalUnderTest(t) {
		t.Skip("needs both programs")
	}
	t.Setenv(expectRollback, "true")
	for name, old := range map[string]peers.Program{"conversion": etcd, "upgrade": ourProgram} {
		t.Run(name, func(t *testing.T) {
			u := startKubeadmUpgrade(t, old, 1)
			u.member.Stop()
			u.replaceMemberDir()
			u.expectRefusalAndRemedy()
		})
	}
	t.Run("the new pod never starts", func(t *testing.T) {
		u := copyRunningMember(t, ourProgram, 1)
		u.member.Stop()
		must(t, os.RemoveAll(filepath.Join(u.member.DataDir, "member")))
		u.member.Launch()
		if code := u.member.WaitExit(); code != 1 || u.member.LoggedPart("A rollback may be") == 0 {
			t.Fatalf("exit code %d between the deletion and the copy", code)
		}
		u.replaceMemberDir()
		u.expectRefusalAndRemedy()
	})
}

func TestEtcdutlRestoresAConvertedMember(t *testing.T) {
	if peers.OriginalUnderTest(t) {
		t.Skip("needs both programs")
	}
	for _, image := range []string{"false", "true"} {
		t.Run("image="+image, func(t *testing.T) {
			useKubeadmImage(t, image)
			run := func(tool string, args ...string) {
				t.Helper()
				if out, err := exec.Command(peers.Tool(t, tool), args...).CombinedOutput(); err != nil {
					t.Fatalf("%s: %v\n%s", tool, err, out)
				}
			}
			u := copyRunningMember(t, peers.Etcd36Program, 1)
			m, snapshot := u.member, filepath.Join(t.TempDir(), "snapshot.db")
			memberDir := filepath.Join(m.DataDir, "member")
			run("etcdctl", "--endpoints", m.URL(), "snapshot", "save", snapshot)
			restore := func(dir string) {
				run("etcdutl", "snapshot", "restore", snapshot, "--data-dir", dir, "--name", m.Name,
					"--initial-cluster", u.cluster.InitialCluster(), "--initial-advertise-peer-urls", m.PeerURL)
			}
			// The migration is called off twice. The first time, kvorum is stopped too late.
			for _, stopFirst := range []bool{false, true} {
				m.Stop()
				u.start(ourProgram)
				restored := t.TempDir()
				restore(restored)
				if stopFirst {
					m.Stop()
				} else {
					m.Pause()
				}
				must(t, os.RemoveAll(memberDir))
				must(t, os.Rename(filepath.Join(restored, "member"), memberDir))
				if !stopFirst {
					m.Resume()
					m.Terminate()
				}
				u.start(u.old)
				u.expectAllWrites()
			}
			m.Stop()
			u.start(ourProgram)
			m.Stop()
			must(t, os.Rename(memberDir, filepath.Join(t.TempDir(), "member")))
			restore(m.DataDir)
			m.Start()
			u.expectAllWrites()
		})
	}
}

func TestAReplacedMemberDirIsRefusedAfterAKill(t *testing.T) {
	if peers.OriginalUnderTest(t) {
		t.Skip("etcd does not detect it")
	}
	u := copyRunningMember(t, ourProgram, 1)
	// Otherwise the member could see only the deletion, and its next check comes after 10 seconds.
	u.member.Pause()
	u.replaceMemberDir()
	u.member.Resume()
	peers.Eventually(t, func() string {
		if _, err := os.Stat(filepath.Join(u.member.DataDir, "stale-copy")); err != nil {
			return err.Error()
		}
		return ""
	})
	u.member.Kill()
	u.expectRefusalAndRemedy()
}

func TestAForgottenKubeadmPatchIsReported(t *testing.T) {
	if peers.OriginalUnderTest(t) {
		t.Skip("etcd has no backup")
	}
	asProcess1 := []string{"unshare", "--pid", "--fork", "--mount", "sh", "-ec"}
	if err := exec.Command("unshare", "--pid", "--fork", "--mount", "true").Run(); err != nil {
		t.Skip("may not create a PID namespace here: run it as root")
	}
	// The test itself may run in a container, which every PID namespace then inherits.
	const looksLikeContainer = `[ "$(stat -f -c %T /)" = overlayfs ] || mountpoint -q /etc/hosts`
	hostIsContainer := exec.Command("sh", "-c", looksLikeContainer).Run() == nil
	// The check creates neither directory. /dev stands for the data volume.
	check := []string{peers.Kvorum(t), "--check-config", "--data-dir=/dev/kvorum-data",
		"--backup-url=file:///kvorum-backup"}
	for _, c := range []struct {
		prefix   []string
		reported bool
	}{
		{nil, false},
		{slices.Concat(asProcess1, []string{`exec "$0" "$@"`}), hostIsContainer},
		{slices.Concat(asProcess1, []string{`mount -n --bind /etc/hosts /etc/hosts; exec "$0" "$@"`}), true},
	} {
		command := slices.Concat(c.prefix, check)
		out, err := exec.Command(command[0], command[1:]...).CombinedOutput()
		if err != nil || strings.Contains(string(out), "deleted with the container") != c.reported {
			t.Errorf("%v: %v\n%s", command, err, out)
		}
	}
}

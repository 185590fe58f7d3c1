package utl

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

// startEtcd starts the last etcd of a release.
func startEtcd(t *testing.T, release string) *peers.Server {
	t.Helper()
	if release == "3.7" {
		return peers.StartReference(t)
	}
	return peers.StartFormer(t, release)
}

// becomeKvorum makes the next start run kvorum on the directory of a single member of that release.
func becomeKvorum(s *peers.Server, release string) {
	s.Becomes(peers.KvorumProgram)
	if release == "3.5" {
		s.ExpectClusterVersion("3.5.0")
	}
}

// A member goes on where its etcd was stopped, or killed, with all that it had; and etcd does on what
// is kept of its directory.
func TestKvorumTakesOverTheDirectoryOfAnEtcd(t *testing.T) {
	for name, end := range map[string]func(*peers.Server){
		"stopped": func(s *peers.Server) { s.Stop() },
		"killed":  func(s *peers.Server) { s.Kill() },
	} {
		for _, release := range []string{"3.4", "3.5", "3.6", "3.7"} {
			t.Run(release+" "+name, func(t *testing.T) {
				s := startEtcd(t, release)
				want, _ := fillAll(t, s, true)
				end(s)
				becomeKvorum(s, release)
				for range 2 {
					s.Start()
					sameState(t, want, state(t, s))
					expectUser(t, s)
					s.Kill()
				}
				s.Start()
				disarm(t, s, 2)
				s.Stop()
				if release != "3.7" {
					return
				}
				s.Becomes(peers.EtcdProgram)
				s.AddFlags("--data-dir=" + filepath.Join(s.DataDir, "member", "etcd-original"))
				s.Start()
				sameState(t, want, state(t, s))
			})
		}
	}
}

// contentsOf has the files below a directory, by their paths.
func contentsOf(t testing.TB, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		files[path] = string(content)
		return err
	})
	must(files, err)(t)
	return files
}

// Etcd goes on as a member that has ended, with the directory that kvorumutl writes of its own, or
// starts anew with the snapshot.
func TestEtcdGoesOnWithWhatKvorumLeft(t *testing.T) {
	tool := tool{"kvorumutl", peers.Kvorumutl(t)}
	s := peers.StartKvorum(t, "--snapshot-count=100")
	want, _ := fillAll(t, s, true)
	s.Stop()
	dir := t.TempDir()
	exported, saved := filepath.Join(dir, "exported"), filepath.Join(dir, "saved.db")
	tool.must(t, dir, "snapshot", "save", saved, "--data-dir", s.DataDir)
	s.Start()
	must(s.Client(t).AlarmDisarm(peers.WithTimeout(t), &clientv3.AlarmMember{}))(t)
	must(s.Client(t).Put(peers.WithTimeout(t), "last", "1"))(t)
	after := state(t, s)
	s.Kill()
	tool.must(t, dir, "snapshot", "save", saved+"2", "--data-dir", s.DataDir)
	tool.must(t, dir, "export", exported, "--data-dir", s.DataDir)

	s.Becomes(peers.EtcdProgram)
	s.AddFlags("--data-dir=" + exported)
	s.Start()
	sameState(t, after, state(t, s))
	expectUser(t, s)

	etcd := peers.StartReference(t)
	restoreAs(t, original(t), etcd, saved)
	etcd.Start()
	sameState(t, want, state(t, etcd))
	restoreAs(t, original(t), etcd, saved+"2")
	etcd.Start()
	sameState(t, after, state(t, etcd))
}

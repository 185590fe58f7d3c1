package utl

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"google.golang.org/protobuf/proto"

	"kvorum/tests/compat/peers"
)

// startKeeping returns a member with --keep-snap-db and some keys. The flag is given as a variable, which the other
// programs ignore.
func startKeeping(t *testing.T) (s *peers.Server, database string) {
	t.Helper()
	t.Setenv("ETCD_KEEP_SNAP_DB", "true")
	s = peers.StartKvorum(t, "--snapshot-count=500")
	awaitFile(t, snapDB(s))
	fill(t, s, false)
	return s, snapDB(s)
}

// killAfterASnapshot leaves a WAL with a snapshot after the file's index, and returns the member's last state. It puts
// back an earlier file and its marker, because a refresh could otherwise precede the kill.
func killAfterASnapshot(t *testing.T, s *peers.Server) []proto.Message {
	t.Helper()
	earlier := map[string][]byte{snapDB(s): nil, filepath.Join(s.DataDir, "member", "SNAP-DB"): nil}
	s.Pause()
	for path := range earlier {
		earlier[path] = readFile(t, path)
	}
	s.Resume()
	client := s.Client(t)
	for range 600 {
		must(client.Put(peers.WithTimeout(t), "at", "kvorum"))(t)
	}
	awaitFile(t, filepath.Join(s.DataDir, "member", "snap", "*.snap"))
	last := state(t, s)
	s.Kill()
	for path, content := range earlier {
		writeFile(t, path, content)
	}
	return last
}

func awaitFile(t *testing.T, pattern string) {
	t.Helper()
	peers.Eventually(t, func() string {
		if found, err := filepath.Glob(pattern); err != nil || len(found) == 0 {
			return pattern
		}
		return ""
	})
}

func TestOtherProgramsOpenADirectoryWithAKeptFile(t *testing.T) {
	programs := map[string]peers.Program{"etcd": peers.EtcdProgram, "former": peers.FormerKvorumProgram}
	for name, program := range programs {
		for _, end := range []string{"stop", "kill", "kill after a snapshot"} {
			t.Run(name+"/"+end, func(t *testing.T) {
				s, database := startKeeping(t)
				want := state(t, s)
				switch end {
				case "stop":
					s.Stop()
				case "kill":
					s.Kill()
				default:
					want = killAfterASnapshot(t, s)
				}
				s.Becomes(program)
				mustRefuse := program == peers.EtcdProgram && end == "kill after a snapshot"
				if why := s.StartOrEnd(); (why != "") != mustRefuse {
					t.Fatalf("expected a refusal: %v, got %q", mustRefuse, why)
				}
				if !mustRefuse {
					sameState(t, want, state(t, s))
					s.Stop()
				}
				s.Becomes(peers.KvorumProgram)
				if why := s.StartOrEnd(); why != "" {
					if !mustRefuse || !strings.Contains(why, database) || !strings.Contains(why, "move the file") {
						t.Fatal(why)
					}
					must(0, os.Remove(database))(t)
					s.Start()
				}
				sameState(t, want, state(t, s))
				awaitFile(t, database)
			})
		}
	}
}

func TestRestoredMemberKeepsTheFileWhileItWaitsForAQuorum(t *testing.T) {
	s, database := startKeeping(t)
	saved := save(t, s)
	s.Stop()
	must(0, os.RemoveAll(s.DataDir))(t)
	const peer = "http://127.0.0.1:20380"
	ours(t).must(t, "/", "snapshot", "restore", saved, "--data-dir="+s.DataDir, "--name=a",
		"--initial-advertise-peer-urls="+peer, "--initial-cluster=a="+peer+",b=http://"+peers.FreeAddr(t))
	log := filepath.Join(t.TempDir(), "log")
	server := exec.Command(peers.Kvorum(t), "--data-dir="+s.DataDir, "--listen-peer-urls=http://"+peers.FreeAddr(t),
		"--listen-client-urls="+s.URL(), "--advertise-client-urls="+s.URL(), "--log-outputs="+log)
	must(0, server.Start())(t)
	defer func() { _, _ = server.Process.Kill(), server.Wait() }()
	awaitFile(t, filepath.Join(s.DataDir, "member", "SNAP-DB"))
	awaitFile(t, database)

	// Another restore that is copied over the waiting member must survive until the restart.
	other := readFile(t, saved)
	writeFile(t, database+".new", other)
	must(0, os.Rename(database+".new", database))(t)
	peers.Eventually(t, func() string {
		if !bytes.Contains(readFile(t, log), []byte("was written by another program")) {
			return "the report of the other file"
		}
		return ""
	})
	must(0, server.Process.Signal(syscall.SIGTERM))(t)
	_ = server.Wait()
	if !bytes.Equal(readFile(t, database), other) {
		t.Error("the member has overwritten the other file")
	}
}

func TestToolsDoNotTakeAnOutdatedKeptFileForTheDatabase(t *testing.T) {
	s, database := startKeeping(t)
	want := killAfterASnapshot(t, s)
	u := tool{"kvorumutl", peers.Kvorumutl(t)}
	if got := u.run(t, "/", "migrate", "--data-dir="+s.DataDir, "--target-version=3.6", "--force"); got.Status == 0 {
		t.Errorf("migrated the outdated file: %s", got.Stderr)
	}
	u.must(t, "/", "check", s.DataDir)
	restored := u.must(t, "/", "snapshot", "restore", database, "--skip-hash-check", "--data-dir="+t.TempDir())
	if !strings.Contains(restored.Stderr, "ends at revision ") {
		t.Errorf("the restore does not tell the revision: %s", restored.Stderr)
	}
	s.Start()
	sameState(t, want, state(t, s))
}

package utl

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"kvorum/tests/compat/peers"
)

func TestPreflightCountsTheCopyOfAWALOnAnotherVolume(t *testing.T) {
	t.Parallel()
	volume := newSmallDisk(t, 100)
	s := peers.StartFormer(t, "3.5")
	s.Becomes(peers.Etcd35Program)
	s.Stop()
	// The bbolt file counts three times, and kvorum's own segments take 192 MB.
	database := filepath.Join(s.DataDir, "member", "snap", "db")
	if err := os.Truncate(database, 10_000_000); err != nil {
		t.Fatal(err)
	}
	expectPreflight(t, s, 0, "up to 222 MB needed")

	wal := filepath.Join(s.DataDir, "member", "wal")
	if out, err := exec.Command("mv", wal, volume.path).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if err := os.Symlink(filepath.Join(volume.path, "wal"), wal); err != nil {
		t.Fatal(err)
	}
	expectPreflight(t, s, 0, "up to 286 MB needed")
}

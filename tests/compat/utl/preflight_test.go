package utl

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	bolt "go.etcd.io/bbolt"

	"kvorum/tests/compat/peers"
)

func TestPreflightCountsTheCopyOfAWALOnAnotherVolume(t *testing.T) {
	t.Parallel()
	volume := newSmallDisk(t, 100)
	s := peers.StartFormer(t, "3.5")
	s.Becomes(peers.Etcd35Program)
	s.Stop()
	// The used pages of the bbolt file count three times, and kvorum's own segments take 192 MB.
	db := peers.MustValue(bolt.Open(snapDB(s), 0o600, nil))(t)
	must(0, db.Update(func(tx *bolt.Tx) error {
		padding := peers.MustValue(tx.CreateBucket([]byte("padding")))(t)
		return padding.Put([]byte("key"), make([]byte, 10_000_000))
	}))(t)
	must(0, db.Close())(t)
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

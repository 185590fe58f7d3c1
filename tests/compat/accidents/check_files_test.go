package accidents

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kvorum/tests/compat/accidents/volumes"
)

// walkFiles calls visit for each regular file under root. A running member may delete files meanwhile.
func walkFiles(root string, visit func(path string) error) error {
	return filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			err = visit(path)
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
}

// inventory maps the relative path of each file in a directory to a fingerprint of its contents.
type inventory map[string]string

func takeInventory(root string) (inventory, error) {
	files := inventory{}
	return files, walkFiles(root, func(path string) error {
		hash := crc32.NewIEEE()
		size, err := volumes.ReadBlocks(path, func(offset int64, block []byte) {
			fmt.Fprint(hash, offset)
			hash.Write(block)
		})
		files[strings.TrimPrefix(path, root+"/")] = fmt.Sprint(size, hash.Sum32())
		return err
	})
}

// changesIn returns the differences between the inventory and a later one.
func (before inventory) changesIn(after inventory) []string {
	var changes []string
	for path, fingerprint := range before {
		if now, exists := after[path]; !exists {
			changes = append(changes, "deleted "+path)
		} else if now != fingerprint {
			changes = append(changes, "modified "+path)
		}
	}
	for path := range after {
		if _, existed := before[path]; !existed {
			changes = append(changes, "created "+path)
		}
	}
	slices.Sort(changes)
	return changes
}

// seal records directories that no member may touch. The function that it returns fails the trial
// if a file in them has been created, modified or deleted.
func (tr *trial) seal(dirs ...string) (expectUntouched func()) {
	tr.Helper()
	take := func(dir string) inventory {
		files, err := takeInventory(dir)
		tr.must(err)
		return files
	}
	sealed := map[string]inventory{}
	for _, dir := range dirs {
		sealed[dir] = take(dir)
	}
	return func() {
		tr.Helper()
		for dir, before := range sealed {
			if changes := before.changesIn(take(dir)); len(changes) > 0 {
				tr.Fatalf("a member has changed %s, which it must not touch: %q", dir, changes)
			}
		}
	}
}

// tokens is a set of the tokens of writes.
type tokens map[string]bool

var tokenPattern = regexp.MustCompile(`token:[0-9a-f]{16}`)

// scanWALs returns the tokens in all WAL segments under root, wherever they have been moved. It does
// not decode records, and so misses the few tokens that span two blocks.
func scanWALs(root string) (tokens, error) {
	found := tokens{}
	return found, walkFiles(root, func(path string) error {
		if !strings.Contains(filepath.Base(path), ".wal") {
			return nil
		}
		_, err := volumes.ReadBlocks(path, func(_ int64, block []byte) {
			for _, token := range tokenPattern.FindAll(block, -1) {
				found[string(token)] = true
			}
		})
		return err
	})
}

func (tr *trial) scan(volume *volumes.Volume) tokens {
	tr.Helper()
	found, err := scanWALs(volume.Root)
	tr.must(err)
	return found
}

// custody records the writes that each volume has held. A trial writes too little for a WAL segment
// to be purged, and its operator deletes nothing, so the volume must still hold them at the end.
// An accident that destroys files removes the volume from the map.
type custody map[*volumes.Volume]tokens

// takeCustody adds the writes that are now on the members' volumes.
func (tr *trial) takeCustody(members ...*member) {
	tr.Helper()
	for _, m := range members {
		held := tr.scan(m.wal.volume)
		maps.Copy(held, tr.custody[m.wal.volume])
		tr.custody[m.wal.volume] = held
	}
}

// destroyedWrites returns the keys of the acknowledged writes that a volume held before, but not after.
func destroyedWrites(ledger []write, before, after tokens) []string {
	var keys []string
	for _, w := range ledger {
		if before[w.token] && !after[w.token] {
			keys = append(keys, w.key)
		}
	}
	return keys
}

func (tr *trial) expectCustodyKept(ledger []write) {
	tr.Helper()
	for volume, before := range tr.custody {
		if keys := destroyedWrites(ledger, before, tr.scan(volume)); len(keys) > 0 {
			tr.Fatalf("%d acknowledged writes were destroyed on %s, from %s on", len(keys), volume.Root, keys[0])
		}
	}
}

// expectIntactDirectories verifies every file of the stopped members, because reads from a running
// member can come from its caches.
func (tr *trial) expectIntactDirectories() {
	tr.Helper()
	for _, m := range tr.members {
		tr.must(tr.kvorumutl(append([]string{"check", m.data.dir()}, m.walFlag()...)...))
		tr.expectOnlyDeclaredFiles(m)
	}
}

func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, contents := range files {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(contents), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestInventoryFindsEachChange(t *testing.T) {
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{"same": "1", "store/9.sst": "2", "flipped": "3", "cut": "4\x00"})
	before, err1 := takeInventory(dir)
	writeFiles(t, dir, map[string]string{"flipped": "x", "cut": "4", "LOCK": ""})
	err2 := os.RemoveAll(filepath.Join(dir, "store"))
	after, err3 := takeInventory(dir)
	want := []string{"created LOCK", "deleted store/9.sst", "modified cut", "modified flipped"}
	if got, err := before.changesIn(after), errors.Join(err1, err2, err3); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestCustodyAllowsMovesButNoTruncation(t *testing.T) {
	kept, cut := write{key: "kept", token: "token:000000000000000a"}, write{key: "cut", token: "token:000000000000000b"}
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{"wal/0.wal": kept.token + cut.token})
	before, err1 := scanWALs(dir)
	writeFiles(t, dir, map[string]string{"wal/0.wal": "", "damaged/0.wal": kept.token})
	after, err2 := scanWALs(dir)
	got := destroyedWrites([]write{kept, cut}, before, after)
	if err := errors.Join(err1, err2); err != nil || !slices.Equal(got, []string{"cut"}) {
		t.Errorf("got %q, %v", got, err)
	}
}

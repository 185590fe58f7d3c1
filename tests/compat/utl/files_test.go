package utl

import (
	"bytes"
	"path/filepath"
	"testing"
)

var formats = []string{"simple", "fields", "json", "protobuf", "table", "nope"}

func TestStatusIsAlikeInEveryForm(t *testing.T) {
	for name, r := range databases(t) {
		t.Run(name, func(t *testing.T) {
			saved := withSum(readFile(t, writeDatabase(t, r)))
			for _, format := range formats {
				sameOn(t, func(dir string) { writeFile(t, filepath.Join(dir, "db"), saved) },
					"snapshot", "status", "db", "-w", format)
			}
		})
	}
}

func TestHashKVIsAlikeInEveryFormAndAtEveryRevision(t *testing.T) {
	for name, r := range databases(t) {
		if name == "compacted in part" {
			continue // the original compacts on while it hashes
		}
		t.Run(name, func(t *testing.T) {
			image := readFile(t, writeDatabase(t, r))
			put := func(dir string) { writeFile(t, filepath.Join(dir, "db"), image) }
			for _, format := range formats {
				sameOn(t, put, "hashkv", "db", "-w", format)
			}
			for _, rev := range []string{"1", "2", "300", "601", "602", "-4"} {
				sameOn(t, put, "hashkv", "db", "--rev="+rev)
			}
		})
	}
}

// The original writes to the file it hashes, so that a snapshot is none any more.
func TestOurHashKVOnlyReads(t *testing.T) {
	saved := withSum(readFile(t, writeDatabase(t, databases(t)["plain"])))
	dir := t.TempDir()
	path := filepath.Join(dir, "db")
	writeFile(t, path, saved)
	ours(t).must(t, dir, "hashkv", "db")
	ours(t).must(t, dir, "snapshot", "status", "db")
	if !bytes.Equal(readFile(t, path), saved) {
		t.Error("the file was changed")
	}
}

func TestFilesThatAreNoSnapshotsAreToldAlike(t *testing.T) {
	image := readFile(t, writeDatabase(t, databases(t)["plain"]))
	badSum := append(bytes.Clone(image), make([]byte, 32)...)
	garbage := bytes.Repeat([]byte("garbage "), 8192)
	for name, content := range map[string][]byte{
		"without a sum": image, "wrong sum": badSum, "garbage": garbage, "garbage with a sum": withSum(bytes.Clone(garbage)),
		"empty": {}, "short": []byte("short"), "cut": withSum(bytes.Clone(image))[:9000], "cut to a sum": badSum[:20480+32],
	} {
		t.Run(name, func(t *testing.T) {
			put := func(dir string) { writeFile(t, filepath.Join(dir, "db"), content) }
			// etcdutl's status does not check the hash; tests/cmd/kvorumutl/commands/status_test.cc covers these two.
			checksHash := name == "without a sum" || name == "wrong sum"
			if !checksHash && name != "empty" && name != "cut" && name != "cut to a sum" { // which the original maps beyond its end
				sameOn(t, put, "snapshot", "status", "db")
			}
			if name != "garbage with a sum" { // where it panics
				sameOn(t, put, "snapshot", "restore", "db", "--data-dir", "data")
			}
		})
	}
}

// Where the original panics, ours has an error, with the same exit code.
func TestPanicsAreErrorsHere(t *testing.T) {
	dirs := []string{t.TempDir(), t.TempDir()}
	for _, dir := range dirs {
		writeFile(t, filepath.Join(dir, "db"), bytes.Repeat([]byte("garbage "), 8192))
	}
	for _, args := range [][]string{
		{"hashkv", "db"},
		{"snapshot", "restore", "db", "--data-dir", "data", "--skip-hash-check"},
	} {
		theirs, got := original(t).run(t, dirs[0], args...), ours(t).run(t, dirs[1], args...)
		if theirs.Status != got.Status || got.Status != 2 {
			t.Errorf("%v: ends with %d, the original's with %d", args, got.Status, theirs.Status)
		}
		if !bytes.HasSuffix([]byte(got.Stderr), []byte("Error: failed to open database: invalid database\n")) {
			t.Errorf("%v: %s", args, got.Stderr)
		}
	}
}

package accidents

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

var declaredRow = regexp.MustCompile("(?m)^\\| `([^`]+)` \\|")

// undeclaredFiles returns the entries of a member's directories that match no row of docs/files.md,
// which is generated from the server's lists.
func undeclaredFiles(dataDir, walDir string) ([]string, error) {
	page, err := os.ReadFile(filepath.Join(peers.SourceRoot(), "docs", "files.md"))
	if err != nil {
		return nil, err
	}
	patterns := []string{"member", "member/wal", "member/snap", "**/lost+found"}
	for _, row := range declaredRow.FindAllSubmatch(page, -1) {
		patterns = append(patterns, string(row[1]))
	}
	var undeclared []string
	for _, parent := range []string{"", "member/", "member/snap/", "member/wal/"} {
		dir := filepath.Join(dataDir, parent)
		if parent == "member/wal/" && walDir != "" {
			dir = walDir
		}
		entries, err := os.ReadDir(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, entry := range entries {
			declares := func(pattern string) bool {
				matches, _ := path.Match(strings.Replace(pattern, "**/", parent, 1), parent+entry.Name())
				return matches
			}
			if !slices.ContainsFunc(patterns, declares) {
				undeclared = append(undeclared, parent+entry.Name())
			}
		}
	}
	return undeclared, nil
}

func (tr *trial) expectOnlyDeclaredFiles(m *member) {
	tr.Helper()
	walDir := ""
	if m.wal != m.data {
		walDir = m.wal.dir()
	}
	undeclared, err := undeclaredFiles(m.data.dir(), walDir)
	tr.must(err)
	if len(undeclared) > 0 {
		tr.Fatalf("%s has files that docs/files.md does not declare: %q", m, undeclared)
	}
}

func TestUndeclaredFilesAreFound(t *testing.T) {
	data, wal := t.TempDir(), t.TempDir()
	writeFiles(t, data, map[string]string{"member/STORE": "", "member/store-3/9.sst": "", "member/NEW": "", "JOIN": ""})
	writeFiles(t, wal, map[string]string{"0-0.wal": "", "damaged/0-0.wal": "", "note": ""})
	want := []string{"JOIN", "member/NEW", "member/wal/note"}
	if got, err := undeclaredFiles(data, wal); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

package healing

import (
	"bytes"
	"crypto/rand"
	"io"
	"os"
	"path/filepath"

	"kvorum/tests/compat/peers"
)

// wipe kills the member and empties its data directory, as if its volume were replaced.
func (m *member) wipe() {
	m.t.Helper()
	m.Kill()
	peers.Must(m.t, os.RemoveAll(m.DataDir))
	peers.Must(m.t, os.Mkdir(m.DataDir, 0o700))
}

// files returns the paths under the data directory that match the pattern.
func (m *member) files(pattern string) []string {
	m.t.Helper()
	paths, err := filepath.Glob(filepath.Join(m.DataDir, pattern))
	peers.Must(m.t, err)
	return paths
}

// damage describes a byte that a test has inverted.
type damage struct {
	file   string // Relative to the data directory.
	offset int64
	value  byte
}

// stopAndDamageWAL stops the member and changes an acknowledged write in its WAL.
func (m *member) stopAndDamageWAL() damage {
	m.t.Helper()
	marker := rand.Text()
	m.put("marker", marker)
	m.Stop()
	return m.invert("member/wal/*.wal", marker)
}

// invert inverts the first byte of `marker` in a file that matches the pattern.
func (m *member) invert(pattern, marker string) damage {
	m.t.Helper()
	const usedBytes = 8 << 20 // The rest of a WAL segment is only preallocated.
	for _, path := range m.files(pattern) {
		file, err := os.OpenFile(path, os.O_RDWR, 0)
		peers.Must(m.t, err)
		defer file.Close()
		data, err := io.ReadAll(io.LimitReader(file, usedBytes))
		peers.Must(m.t, err)
		if offset := bytes.Index(data, []byte(marker)); offset >= 0 {
			relative, err := filepath.Rel(m.DataDir, path)
			peers.Must(m.t, err)
			d := damage{relative, int64(offset), ^data[offset]}
			_, err = file.WriteAt([]byte{d.value}, d.offset)
			peers.Must(m.t, err)
			peers.Must(m.t, file.Sync())
			return d
		}
	}
	m.t.Fatalf("no file %s of %s contains the marker", pattern, m.Name)
	return damage{}
}

// isIn returns true if the damaged file is under the directory, and still has the inverted byte.
func (d damage) isIn(directory string) bool {
	file, err := os.Open(filepath.Join(directory, d.file))
	if err != nil {
		return false
	}
	defer file.Close()
	value := make([]byte, 1)
	_, err = file.ReadAt(value, d.offset)
	return err == nil && value[0] == d.value
}

// copyDir is the directory to which the member moves damaged files.
func (m *member) copyDir() string { return filepath.Join(m.DataDir, "damaged") }

func (m *member) hasCopy() bool { return len(m.files("damaged")) > 0 }

package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
)

// An entry is one line of a journal. It has either Tests, or Restart, or Server and Result.
type entry struct {
	// Tests lists all tests of the suite.
	Tests []string `json:"tests,omitempty"`
	// Restart names a test whose earlier results no longer count.
	Restart string  `json:"restart,omitempty"`
	Server  *Server `json:"server,omitempty"`
	Result  *Result `json:"result,omitempty"`
}

// A selector decides which results count.
type selector struct {
	// servers holds the builds under test, by name.
	servers map[string]Server
	// acceptEarlier lets results of other builds count for tests that they did not fail.
	acceptEarlier bool
}

// A journal is the append-only file of one suite's results. It is safe for concurrent use.
type journal struct {
	selector
	dir     string
	mutex   sync.Mutex
	file    *os.File // It is nil until lock is called.
	entries []entry
}

// readJournal reads the journal in dir, which need not exist. It changes no file.
func readJournal(dir string, selector selector) (*journal, error) {
	j := &journal{selector: selector, dir: dir}
	_, err := j.load()
	return j, err
}

func (j *journal) path() string { return filepath.Join(j.dir, "results.jsonl") }

// load returns the size of the complete lines. It ignores a last line that a crash has cut short.
func (j *journal) load() (int64, error) {
	content, err := os.ReadFile(j.path())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, err
	}
	content = content[:bytes.LastIndexByte(content, '\n')+1]
	j.entries = nil
	for line := range bytes.Lines(content) {
		var e entry
		if err := json.Unmarshal(line, &e); err != nil || !e.isValid() {
			return 0, fmt.Errorf("line %d of %s is damaged; delete it", len(j.entries)+1, j.path())
		}
		j.entries = append(j.entries, e)
	}
	return int64(len(content)), nil
}

func (e entry) isValid() bool {
	if e.Result == nil {
		return len(e.Tests) > 0 || e.Restart != ""
	}
	_, known := outcomeRanks[e.Result.Outcome]
	return known && e.Server != nil
}

// lock makes this process the only writer until close is called, and reads the journal again.
func (j *journal) lock() (err error) {
	if err := os.MkdirAll(j.dir, 0o755); err != nil {
		return err
	}
	if j.file, err = os.OpenFile(j.path(), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644); err != nil {
		return err
	}
	if err := syscall.Flock(int(j.file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return fmt.Errorf("another run is writing to %s: %w", j.path(), err)
	}
	size, err := j.load()
	if err != nil {
		return err
	}
	return j.file.Truncate(size)
}

func (j *journal) close() {
	if j.file != nil {
		j.file.Close()
	}
}

// add returns when the entry is on disk.
func (j *journal) add(e entry) error {
	line, err := json.Marshal(e)
	if err != nil || !e.isValid() {
		return fmt.Errorf("invalid journal entry %s", line)
	}
	j.mutex.Lock()
	defer j.mutex.Unlock()
	if _, err := j.file.Write(append(line, '\n')); err != nil {
		return err
	}
	j.entries = append(j.entries, e)
	return j.file.Sync()
}

// tests returns the names of the suite's tests, or nil if the suite has never been prepared.
func (j *journal) tests() []string {
	j.mutex.Lock()
	defer j.mutex.Unlock()
	for _, e := range slices.Backward(j.entries) {
		if e.Tests != nil {
			return e.Tests
		}
	}
	return nil
}

// counted returns the entries that count for the test, and the number of its restarts.
func (j *journal) counted(test string) (counted []entry, restarts int) {
	j.mutex.Lock()
	defer j.mutex.Unlock()
	var all []entry
	for _, e := range j.entries {
		if e.Restart == test {
			all = nil
			restarts++
		} else if e.Result != nil && e.Result.Test == test {
			all = append(all, e)
		}
	}
	for name, server := range j.servers {
		attempts := attemptsOn(all, name, server.Digest)
		if attempts == nil && j.acceptEarlier {
			attempts = lastAttemptsUnlessFailed(all, name)
		}
		counted = append(counted, attempts...)
	}
	return counted, restarts
}

func attemptsOn(entries []entry, server, digest string) (attempts []entry) {
	for _, e := range entries {
		if e.Server.Name == server && e.Server.Digest == digest {
			attempts = append(attempts, e)
		}
	}
	return attempts
}

// lastAttemptsUnlessFailed returns the attempts on the build of the server that ran last.
func lastAttemptsUnlessFailed(entries []entry, server string) []entry {
	for _, e := range slices.Backward(entries) {
		if e.Server.Name != server {
			continue
		}
		if e.Result.Outcome == Failed || e.Result.Outcome == Crashed {
			return nil
		}
		return attemptsOn(entries, server, e.Server.Digest)
	}
	return nil
}

func (j *journal) history(test string) history {
	h := history{}
	counted, _ := j.counted(test)
	for _, e := range counted {
		h[e.Server.Name] = append(h[e.Server.Name], *e.Result)
	}
	return h
}

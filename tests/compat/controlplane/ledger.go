package controlplane

import (
	"fmt"
	"slices"
	"strconv"
	"sync"
)

// ledger records the last acknowledged write to each object that the test has created.
type ledger struct {
	mu      sync.Mutex
	entries map[string]ledgerEntry
	writes  int
}

type ledgerEntry struct {
	version
	deletion deletion
}

type deletion int

const (
	notDeleted deletion = iota
	// A request that has failed or timed out may still have taken effect.
	possiblyDeleted
	deleted
)

func newLedger() *ledger { return &ledger{entries: map[string]ledgerEntry{}} }

// stored records an acknowledged creation or update.
func (l *ledger) stored(key string, v version) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries[key] = ledgerEntry{version: v}
	l.writes++
}

// removed records a request to delete an object.
func (l *ledger) removed(key string, acknowledged bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	entry := l.entries[key]
	entry.deletion = possiblyDeleted
	if acknowledged {
		entry.deletion = deleted
		l.writes++
	}
	l.entries[key] = entry
}

// lostWrites describes each object whose last acknowledged write is missing from `listed`.
func (l *ledger) lostWrites(listed objects) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var lost []string
	for key, entry := range l.entries {
		found, exists := listed[key]
		switch {
		case exists && entry.deletion == deleted:
			lost = append(lost, key+" was deleted, but exists")
		case exists && (found.UID != entry.UID || revision(found) < revision(entry.version)):
			lost = append(lost, fmt.Sprintf("%s was written as %v, but is %v", key, entry.version, found))
		case !exists && entry.deletion == notDeleted:
			lost = append(lost, key+" was written, but does not exist")
		}
	}
	slices.Sort(lost)
	return lost
}

// revision returns the store's revision of a version, or 0 if the version is malformed.
func revision(v version) int64 {
	number, _ := strconv.ParseInt(v.ResourceVersion, 10, 64)
	return number
}

package accidents

import (
	"slices"
	"testing"
)

// refusal explains cells in which kvorum serves less than etcd on purpose. Only a refusal that protects
// data belongs here.
type refusal struct {
	fault  string
	routes []route
	kinds  []string // nil means all kinds of clients.
	reason string
}

var deliberateRefusals = []refusal{
	{"low-disk", []route{onlyFaulty}, []string{"put", "concurrent puts", "txn", "lease grant", "lock and unlock"},
		"A member keeps the last of its disk space for the deletions and compactions that free it. " +
			"etcd accepts writes until it exits."},
	{"lost-disk", []route{onlyFaulty}, nil,
		"A member whose directory is gone stops serving, and exits once a quorum serves without it. " +
			"etcd keeps acknowledging writes to files that its next start will not find, " +
			"until it exits up to 30 s later."},
}

func (r refusal) covers(s scenario, c judgedCell) bool {
	return r.fault == s.name && slices.Contains(r.routes, c.route) && (r.kinds == nil || slices.Contains(r.kinds, c.kind))
}

func TestRefusalsNameExistingCells(t *testing.T) {
	for _, r := range deliberateRefusals {
		if !slices.ContainsFunc(matrixFaults, func(f fault) bool { return f.name == r.fault }) {
			t.Errorf("there is no fault %q", r.fault)
		}
		for _, name := range r.kinds {
			if !slices.ContainsFunc(clientKinds, func(k clientKind) bool { return k.name == name }) {
				t.Errorf("there is no client %q", name)
			}
		}
	}
}

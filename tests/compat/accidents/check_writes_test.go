package accidents

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

// judgeWrites compares the acknowledged writes with the keys that a member serves. A write may be
// missing only if it is forfeit, and if either no surviving disk holds it or the operator was warned.
// It returns the writes that are served, and the violations.
func judgeWrites(ledger []write, response *pb.RangeResponse, onDisk tokens, warned bool) (served []write, problems []string) {
	byKey := map[string]*mvccpb.KeyValue{}
	for _, kv := range response.Kvs {
		byKey[string(kv.Key)] = kv
	}
	for _, w := range ledger {
		kv, found := byKey[w.key]
		switch {
		case found && strings.HasPrefix(string(kv.Value), w.token) && (w.revision == 0 || kv.ModRevision == w.revision):
			served = append(served, write{key: w.key, token: w.token, revision: kv.ModRevision})
		case found:
			problems = append(problems, fmt.Sprintf("%s of revision %d has changed", w.key, w.revision))
		case !w.forfeit:
			problems = append(problems, fmt.Sprintf("%s of revision %d is lost", w.key, w.revision))
		case onDisk[w.token] && !warned:
			problems = append(problems, fmt.Sprintf("%s is on a disk, but unreachable without a message", w.key))
		}
	}
	return served, problems
}

// expectAcknowledgedWrites checks the ledger against each member, and then drops the writes that
// the accident was allowed to lose.
func (tr *trial) expectAcknowledgedWrites() {
	tr.Helper()
	tr.clients.pause()
	defer tr.clients.resume()
	ledger, onDisk := tr.clients.acknowledged(), tokens{}
	if slices.ContainsFunc(ledger, func(w write) bool { return w.forfeit }) {
		maps.Copy(onDisk, tr.scan(tr.rootFS))
		for _, m := range tr.members {
			for _, d := range m.disks() {
				maps.Copy(onDisk, tr.scan(d.volume))
			}
		}
	}
	for _, m := range tr.members {
		var response *pb.RangeResponse
		tr.await("a range read from "+m.name, func() (err error) {
			response, err = readAll(m, false)
			return err
		})
		served, problems := judgeWrites(ledger, response, onDisk, tr.warned)
		if len(problems) > 0 {
			tr.Fatalf("%s violates %d of %d acknowledged writes: %q", m, len(problems), len(ledger),
				problems[:min(len(problems), 3)])
		}
		if len(served) < len(ledger) {
			tr.note("%d forfeit writes are gone", len(ledger)-len(served))
		}
		ledger = served
	}
	tr.clients.reset(ledger)
}

func TestJudgeWrites(t *testing.T) {
	missing := write{key: "2", token: "b", revision: 2}
	forfeit := write{key: "2", token: "b", revision: 2, forfeit: true}
	for name, c := range map[string]struct {
		write  write
		onDisk tokens
		warned bool
		want   string // A part of the problem, or "" if there must be none.
	}{
		"served":             {write: write{key: "1", token: "a", revision: 1}},
		"other value":        {write: write{key: "1", token: "x", revision: 1}, want: "changed"},
		"other revision":     {write: write{key: "1", token: "a", revision: 7}, want: "changed"},
		"lost":               {write: missing, warned: true, want: "lost"},
		"on no disk":         {write: forfeit},
		"on a disk, warned":  {write: forfeit, onDisk: tokens{"b": true}, warned: true},
		"on a disk, silence": {write: forfeit, onDisk: tokens{"b": true}, want: "without a message"},
	} {
		_, problems := judgeWrites([]write{c.write}, rangeOf("a"), c.onDisk, c.warned)
		if got := strings.Join(problems, "; "); !strings.Contains(got, c.want) || (c.want == "") != (got == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

package audit

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

// randomChange makes one request. It returns the revision and the expected end of its record, or
// revision 0 if no change was acknowledged.
func randomChange(ctx context.Context, c *clientv3.Client, random *rand.Rand) (int64, string, error) {
	dir := fmt.Sprintf("/%d/", random.IntN(4))
	key := dir + []string{"a", "b", "\"},{", "\xff\x00\x1b"}[random.IntN(4)]
	switch random.IntN(8) {
	case 0:
		r, err := c.Delete(ctx, key)
		if err != nil || r.Deleted == 0 {
			return 0, "", err
		}
		return r.Header.Revision, "DeleteRange ok [delete " + key + "]", nil
	case 1:
		r, err := c.Delete(ctx, dir, clientv3.WithPrefix())
		if err != nil || r.Deleted == 0 {
			return 0, "", err
		}
		return r.Header.Revision, "DeleteRange ok [delete " + dir + ".." + clientv3.GetPrefixRangeEnd(dir) + "]", nil
	case 2, 3:
		nested := clientv3.OpTxn([]clientv3.Cmp{clientv3.Compare(clientv3.Version(key), "=", 0)},
			[]clientv3.Op{clientv3.OpPut(dir+"true", secret)}, []clientv3.Op{clientv3.OpPut(dir+"false", secret)})
		r, err := c.Txn(ctx).Then(clientv3.OpPut(key, secret), nested).Else(clientv3.OpDelete(dir)).Commit()
		if err != nil {
			return 0, "", err
		}
		taken := r.Responses[1].GetResponseTxn().Succeeded
		return r.Header.Revision, fmt.Sprintf("Txn ok [put %s put %s%t]", key, dir, taken), nil
	case 4:
		lease, err := c.Grant(ctx, 600)
		if err != nil {
			return 0, "", err
		}
		key = fmt.Sprint("/leased/", lease.ID)
		if _, err = c.Put(ctx, key, secret, clientv3.WithLease(lease.ID)); err != nil {
			return 0, "", err
		}
		r, err := c.Revoke(ctx, lease.ID)
		if err != nil {
			return 0, "", err
		}
		return r.Header.Revision, fmt.Sprintf("LeaseRevoke ok %016x [delete %s]", lease.ID, key), nil
	case 5:
		// The client gives up, but the write may still be applied.
		impatient, cancel := context.WithTimeout(ctx, time.Duration(random.IntN(3000))*time.Microsecond)
		defer cancel()
		_, _ = c.Put(impatient, key, secret)
		return 0, "", nil
	}
	r, err := c.Put(ctx, key, secret)
	if err != nil {
		return 0, "", err
	}
	return r.Header.Revision, "Put ok [put " + key + "]", nil
}

func TestEveryChangeIsInExactlyOneLog(t *testing.T) {
	for _, mode := range []string{"--audit-log-strict=false", "--audit-log-strict=true"} {
		t.Run(mode, func(t *testing.T) { testWorkload(t, mode) })
	}
}

func testWorkload(t *testing.T, mode string) {
	cluster, paths := startCluster(t, 3, mode, "--audit-log-max-bytes=65536", "--audit-log-max-files=0")
	users := []string{"alice", "bob", `eve","user":"root`}
	enableAuth(t, cluster.Members[0].Client(t), users...)
	requests := 150
	if peers.AllSteps() {
		requests = 3000
	}
	seed := rand.Uint64()
	t.Log("seed", seed)
	var acknowledged sync.Map // From the revision to the member and its record.
	var workers sync.WaitGroup
	for i, m := range cluster.Members {
		for j, user := range users {
			client, random := login(t, m, user), rand.New(rand.NewPCG(seed, uint64(3*i+j)))
			workers.Go(func() {
				for range requests {
					revision, text, err := randomChange(peers.WithTimeout(t), client, random)
					if err != nil {
						t.Errorf("%s: %v", user, err)
						return
					}
					if revision != 0 {
						acknowledged.Store(revision, fmt.Sprint(i, " change ", user, " ", text))
					}
				}
			})
		}
	}
	workers.Wait()
	// After these linearizable reads, every member has applied the lowest revision that they return.
	last := int64(1 << 62)
	for _, m := range cluster.Members {
		last = min(last, peers.MustValue(login(t, m, "root").Get(peers.WithTimeout(t), "/"))(t).Header.Revision)
	}

	logged := map[int64][]string{}
	for i, m := range cluster.Members {
		m.Stop()
		if len(peers.MustValue(filepath.Glob(paths[i]+".*"))(t)) == 0 {
			t.Errorf("member %d has not rotated its log", i)
		}
		for _, r := range readLog(t, paths[i]) {
			if r.Type == "change" && len(r.Keys) > 0 {
				logged[r.Revision] = append(logged[r.Revision], fmt.Sprint(i, " ", r))
				if r.User == "" || !strings.HasPrefix(r.Address, "127.0.0.1:") {
					t.Errorf("the client is missing in %#v", r)
				}
			}
		}
	}
	if last < int64(4*requests) {
		t.Fatalf("the workload made only %d revisions", last)
	}
	for revision := int64(2); revision <= last; revision++ {
		want, known := acknowledged.Load(revision)
		if got := logged[revision]; len(got) != 1 || (known && got[0] != want) {
			t.Fatalf("revision %d: got %q, want %q", revision, got, want)
		}
	}
}

func TestKilledMemberRecordsAGapAndNoDuplicate(t *testing.T) {
	path := newLogPath(t)
	m := peers.StartKvorum(t, "--audit-log="+path)
	var last int64
	for range 3 {
		client := m.Client(t)
		for range 100 {
			last = peers.MustValue(client.Put(peers.WithTimeout(t), "k", secret))(t).Header.Revision
		}
		m.Kill()
		m.Start()
	}
	m.Stop()
	lines, inGap := map[int64]int{}, map[int64]bool{}
	for _, r := range readLog(t, path) {
		if r.Type == "change" {
			lines[r.Revision]++
		}
		for revision := r.FirstRevision; r.Reason == "crash" && revision <= r.LastRevision; revision++ {
			inGap[revision] = true
		}
	}
	for revision := int64(2); revision <= last; revision++ {
		if lines[revision] > 1 || (lines[revision] == 0 && !inGap[revision]) {
			t.Errorf("revision %d has %d lines; in a gap: %t", revision, lines[revision], inGap[revision])
		}
	}
}

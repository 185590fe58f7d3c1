package kvorumctl

import (
	"fmt"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

// The keys alone take 120 MiB, so no cache eviction or flush can end the finding.
const memoryBatches, memoryKeysPerBatch, memoryKeyBytes = 128, 120, 8180

func TestMemoryRemediesCureTheFinding(t *testing.T) {
	t.Run("one", func(t *testing.T) { testMemoryRemedies(t, false, ours) })
	t.Run("three", func(t *testing.T) { testMemoryRemedies(t, false, ours, ours, ours) })
	t.Run("learner", func(t *testing.T) { testMemoryRemedies(t, true, ours, ours, ours) })
}

func testMemoryRemedies(t *testing.T, withLearner bool, voters ...peers.Program) {
	c := peers.StartCluster(t, voters)
	client, entry := c.Members[0].Client(t), endpoints(c.Members[0])
	retry := func(call func() (any, error)) {
		t.Helper()
		peers.Eventually(t, func() string {
			if _, err := call(); err != nil {
				return err.Error()
			}
			return ""
		})
	}
	do := func(ops ...clientv3.Op) {
		t.Helper()
		retry(func() (any, error) { return client.Txn(t.Context()).Then(ops...).Commit() })
	}
	if withLearner {
		learner := c.NewMember(ours, c.Members...)
		retry(func() (any, error) {
			return client.MemberAddAsLearner(t.Context(), []string{learner.PeerURL})
		})
		learner.Launch()
	}
	restartWithLimit := func(bytes int) {
		for _, m := range c.Members {
			m.Stop()
			m.AddFlags(fmt.Sprint("--memory-limit-bytes=", bytes))
			m.Start()
		}
	}
	for batch := range memoryBatches {
		var puts []clientv3.Op
		for i := range memoryKeysPerBatch {
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("%d/%*d", batch, memoryKeyBytes, i), ""))
		}
		do(puts...)
	}

	var status string
	remedies := []struct {
		text    string
		execute func()
	}{
		{"Raise --memory-limit-bytes", func() { restartWithLimit(512 << 20) }},
		{"delete unneeded keys", func() {
			for batch := range memoryBatches {
				do(clientv3.OpDelete(fmt.Sprint(batch, "/"), clientv3.WithPrefix()))
			}
			revision := fmt.Sprint(peers.Status(client).Header.Revision)
			runQuoted(t, status, "etcdctl compact", placeholders{"REVISION": revision}, entry)
		}},
	}
	for _, remedy := range remedies {
		restartWithLimit(128 << 20)
		if status = awaitMemoryFindings(t, entry, len(c.Members)); !strings.Contains(status, remedy.text) {
			t.Fatalf("the status does not advise %q:\n%s", remedy.text, status)
		}
		if _, err := client.Put(t.Context(), "k", ""); err != rpctypes.ErrTooManyRequests {
			t.Fatalf("a put at the limit: %v", err)
		}
		remedy.execute()
		awaitMemoryFindings(t, entry, 0)
		do(clientv3.OpPut("k", ""))
	}
}

// awaitMemoryFindings waits until all members respond and `want` of them are at their limit.
func awaitMemoryFindings(t *testing.T, entry string, want int) (status string) {
	t.Helper()
	peers.Eventually(t, func() string {
		status = runStatus(t, "-w", "json", entry).stdout
		if strings.Count(status, `"memory-limit"`) != want || !strings.Contains(status, `"leader"`) ||
			strings.Contains(status, `"member-unreachable"`) {
			return fmt.Sprintf("want %d members at their memory limit: %s", want, status)
		}
		return ""
	})
	return status
}

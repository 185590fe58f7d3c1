package activity

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

type historyReport struct {
	More    bool
	Changes []struct {
		Revision, Version, ValueSize int64
		Change, Lease                string
		Unconfirmed                  bool
		Audit                        struct {
			Time          time.Time
			User, Address string
		}
	}
}

// expectHistory compares the changes with an outline such as "3 delete bob, 2 put alice".
func expectHistory(t *testing.T, m *peers.Server, want string, args ...string) historyReport {
	t.Helper()
	output := run(t, m, 0, append([]string{"history", "-w=json"}, args...)...)
	r := decode[historyReport](t, output)
	var got []string
	for _, c := range r.Changes {
		if c.Unconfirmed {
			c.Change += "?"
		}
		got = append(got, strings.TrimSpace(fmt.Sprint(c.Revision, " ", c.Change, " ", c.Audit.User)))
	}
	if r.More {
		got = append(got, "...")
	}
	if strings.Join(got, ", ") != want {
		t.Fatalf("history %q: got %q, want %q\n%s", args, got, want, output)
	}
	return r
}

func TestHistoryFromMVCC(t *testing.T) {
	t.Parallel()
	for _, m := range peers.StartBoth(t) {
		t.Run(m.Name, func(t *testing.T) {
			t.Parallel()
			const key = "k\xff\n"
			client, ctx := m.Client(t), t.Context()
			expectHistory(t, m, "", key)
			peers.MustValue(client.Put(ctx, key, "a"))(t)
			peers.MustValue(client.Put(ctx, key, "abc"))(t)
			peers.MustValue(client.Put(ctx, key+"2", ""))(t)
			peers.MustValue(client.Delete(ctx, "k", clientv3.WithPrefix()))(t)
			r := expectHistory(t, m, "5 delete, 3 put, 2 put", key)
			if c := r.Changes[1]; c.Version != 2 || c.ValueSize != 3 {
				t.Errorf("%+v", c)
			}
			peers.MustValue(client.Put(ctx, key, ""))(t)
			expectHistory(t, m, "6 put, 5 delete, ...", key, "--limit=2")
			expectHistory(t, m, "3 put, 2 put", key, "--limit=2", "--rev=4")
			peers.MustValue(client.Compact(ctx, 4, clientv3.WithCompactPhysical()))(t)
			expectHistory(t, m, "6 put, 5 delete, 3 put", key)
			expectHistory(t, m, "", key, "--rev=2")
			expectParts(t, run(t, m, 0, "history", key), "before revision 3 are compacted", "--audit-log, which is not set on member")
			expectParts(t, run(t, m, 1, "history", key, "--rev=99"), "future revision")
			peers.MustValue(client.Delete(ctx, key))(t)
			peers.MustValue(client.Compact(ctx, 7, clientv3.WithCompactPhysical()))(t)
			expectHistory(t, m, "7 delete", key)
		})
	}
}

func TestHistoryJoinsTheAuditLogsOfAllMembers(t *testing.T) {
	t.Parallel()
	site := func(int) peers.Site {
		return peers.Site{Flags: []string{"--audit-log=" + filepath.Join(t.TempDir(), "audit.log")}}
	}
	m := peers.StartClusterAt(t, site, []peers.Program{ours, ours, ours}, "--bcrypt-cost=4").Members
	enableAuth(t, m[0])
	root, alice, bob := logIn(t, m[0], "root"), logIn(t, m[1], "alice"), logIn(t, m[2], "bob")
	const key = "/app/k"
	ctx, begin := t.Context(), time.Now().Truncate(time.Second)
	peers.MustValue(alice.Put(ctx, key, "v"))(t)
	peers.MustValue(bob.Delete(ctx, "/app/", clientv3.WithPrefix()))(t)
	peers.MustValue(alice.Put(ctx, "/app/other", "v"))(t)
	peers.MustValue(root.Delete(ctx, "/app/", clientv3.WithPrefix()))(t) // The key is already deleted.
	lease := peers.MustValue(alice.Grant(ctx, 600))(t).ID
	put := clientv3.OpPut(key, "v", clientv3.WithLease(lease))
	peers.MustValue(alice.Txn(ctx).Then(clientv3.OpTxn(nil, []clientv3.Op{put}, nil)).Commit())(t)
	peers.MustValue(root.Revoke(ctx, lease))(t)
	peers.Eventually(t, func() string { // On a slow host, the lease can expire before the put.
		if _, err := bob.Put(ctx, key, "v", clientv3.WithLease(peers.MustValue(bob.Grant(ctx, 1))(t).ID)); err != nil {
			return err.Error()
		}
		return ""
	})
	<-root.Watch(peers.WithTimeout(t), key, clientv3.WithRev(9))

	const want = "9 lease-expire, 8 put bob, 7 lease-revoke root, 6 put alice, 3 delete-range bob, 2 put alice"
	revoked := expectHistory(t, m[0], want, key, asRoot).Changes[2]
	if a := revoked.Audit; revoked.Lease != fmt.Sprintf("%016x", lease) ||
		!strings.HasPrefix(a.Address, "127.0.0.1:") || a.Time.Before(begin) || a.Time.After(time.Now()) {
		t.Errorf("%+v", revoked)
	}

	expectHistory(t, m[0], "9 delete, 8 put, 7 delete, 6 put, 3 delete, 2 put", key, asAlice)
	expectParts(t, run(t, m[0], 0, "history", key, asAlice), "Only the root role")
	expectParts(t, run(t, m[0], 1, "history", "/secret", asAlice), "permission denied")
	expectParts(t, run(t, m[0], 1, "history", key), "user name is empty")

	peers.MustValue(root.Compact(ctx, peers.MustValue(root.Put(ctx, "last", ""))(t).Header.Revision))(t)
	expectHistory(t, m[0], want, key, asRoot)
	expectHistory(t, m[0], "3 delete-range bob, ...", key, asRoot, "--rev=5", "--limit=1")
	expectHistory(t, m[0], "", key, asAlice)

	m[1].Stop()
	peers.Eventually(t, func() string { // The login of the next command needs a leader.
		if _, err := root.Get(peers.WithTimeout(t), key); err != nil {
			return err.Error()
		}
		return ""
	})
	expectParts(t, run(t, m[0], 10, "history", key, asRoot),
		"could not be searched", "[/app/, /app0), if the key existed")
}

func TestHistoryWithoutAQuorumObeysItsTimeout(t *testing.T) {
	t.Parallel()
	site := func(int) peers.Site { return peers.Site{} }
	m := peers.StartClusterAt(t, site, []peers.Program{peers.KvorumProgram, peers.KvorumProgram}).Members
	m[1].Stop()
	begin := time.Now()
	run(t, m[0], 1, "history", "k", "--command-timeout=500ms")
	if spent := time.Since(begin); spent > 25*time.Second {
		t.Errorf("the command took %v", spent)
	}
}

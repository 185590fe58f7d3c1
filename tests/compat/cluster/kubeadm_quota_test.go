package cluster

import (
	"fmt"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

// fillQuota writes history until the cluster refuses even a small write.
func (u *kubeadmUpgrade) fillQuota() {
	client := u.member.Client(u.t)
	for _, size := range []int{100_000, 100} {
		var err error
		for err == nil {
			_, err = client.Put(peers.WithTimeout(u.t), "filler", strings.Repeat("x", size))
		}
		if rpctypes.Error(err) != rpctypes.ErrNoSpace {
			u.t.Fatal(err)
		}
	}
}

// compactAsAPIServer runs one round of the API server's compaction, which begins with a write.
func (u *kubeadmUpgrade) compactAsAPIServer() {
	const key = "compact_rev_key"
	client := u.member.Client(u.t)
	current, err := client.Get(peers.WithTimeout(u.t), key)
	must(u.t, err)
	revision := current.Header.Revision
	_, err = client.Txn(peers.WithTimeout(u.t)).If(clientv3.Compare(clientv3.Version(key), "=", 0)).
		Then(clientv3.OpPut(key, fmt.Sprint(revision))).Else(clientv3.OpGet(key)).Commit()
	must(u.t, err)
	_, err = client.Compact(peers.WithTimeout(u.t), revision)
	must(u.t, err)
}

// clearAlarmByHand defragments all members and disarms the alarm, as etcd requires.
func (u *kubeadmUpgrade) clearAlarmByHand() {
	client := u.member.Client(u.t)
	// etcd compacts in the background, and raises an alarm for a replayed write with a delay.
	peers.Eventually(u.t, func() string {
		for _, m := range u.cluster.Members {
			_, err := m.Client(u.t).Defragment(peers.WithTimeout(u.t), m.URL())
			must(u.t, err)
		}
		_, err := client.AlarmDisarm(peers.WithTimeout(u.t), &clientv3.AlarmMember{})
		must(u.t, err)
		if _, err = client.Put(peers.WithTimeout(u.t), "filler", ""); err != nil {
			return err.Error()
		}
		return ""
	})
}

func TestTheKubeadmImageRecoversFromAFullDatabaseAndRollsBack(t *testing.T) {
	if peers.OriginalUnderTest(t) {
		t.Skip("needs both programs")
	}
	useKubeadmImage(t, "true")
	t.Setenv("ETCD_QUOTA_BACKEND_BYTES", "4000000")
	const v35, v36 = peers.Etcd35Program, peers.Etcd36Program
	for _, test := range []struct {
		name            string
		old             peers.Program
		size, converted int
		crash, short    bool
	}{
		{"3.6/stop", v36, 1, 1, false, true},
		{"3.6/crash", v36, 1, 1, true, false},
		{"3.6/rolling", v36, 3, 3, false, false},
		{"3.6/mixed", v36, 3, 1, false, false},
		{"3.5/crash", v35, 1, 1, true, false},
		{"3.5/rolling", v35, 3, 3, false, false},
	} {
		if testing.Short() && !test.short {
			continue
		}
		t.Run(test.name, func(t *testing.T) {
			u := copyRunningMember(t, test.old, test.size)
			converted := u.cluster.Members[:test.converted]
			for _, u.member = range converted {
				u.member.Stop()
				u.start(ourProgram)
			}
			u.fillQuota()
			u.compactAsAPIServer()
			if test.converted < test.size {
				u.clearAlarmByHand()
			}
			u.write("after the alarm")

			for _, u.member = range converted {
				u.awaitEtcdDatabase(true)
				if test.crash {
					u.member.Kill()
				} else {
					u.member.Stop()
				}
				u.start(u.old)
				u.expectAllWrites()
				if test.crash {
					// etcd has replayed all writes into an older bbolt file, which filled its quota.
					u.clearAlarmByHand()
				}
				u.write("after the rollback of " + u.member.Name)
				peers.ExpectSameData(t, peers.Seats(t, u.cluster.Members...))
			}
		})
	}
}

package healing

import (
	"crypto/rand"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

const alarmPersists = "auto-maintenance cannot clear the NOSPACE alarm yet"

// actions returns how many actions of one kind have succeeded on all members together.
func (c *cluster) actions(action string) (count float64) {
	c.t.Helper()
	for _, m := range c.members {
		count += m.metric(`kvorum_auto_maintenance_actions_total{action="` + action + `",result="success"}`)
	}
	return count
}

func (m *member) awaitNoSpaceCleared() {
	m.t.Helper()
	peers.Eventually(m.t, func() string {
		if m.hasAlarm(pb.AlarmType_NOSPACE) {
			return "the NOSPACE alarm is still active: " + m.LastLine(alarmPersists)
		}
		return ""
	})
}

// overwrite writes random values until `count` of them have been acknowledged.
func (m *member) overwrite(key string, valueBytes, count int) {
	request := &pb.PutRequest{Key: []byte(key), Value: make([]byte, valueBytes)}
	retries := time.NewTicker(2 * pollInterval)
	defer retries.Stop()
	for progress := time.Now(); count > 0; {
		rand.Read(request.Value)
		_, err := m.Put(peers.WithTimeout(m.t), request)
		switch {
		case err == nil:
			count, progress = count-1, time.Now()
		case time.Since(progress) > peers.WaitTimeout:
			m.t.Errorf("writes at %s keep failing: %v", m.Name, err)
			return
		default:
			<-retries.C
		}
	}
}

// The clients write as fast as they can and retry, as they must if they outrun the compactions. This
// test does not run in parallel with others, because it saturates the disk.
func TestOverwritingTenTimesTheQuotaNeedsNoOperator(t *testing.T) {
	const quota, valueBytes, keys = 16 << 20, 256 << 10, 8
	size := 3
	if testing.Short() {
		size = 1
	}
	for name, flags := range map[string][]string{
		"Revision": {"--auto-compaction-mode=revision", "--auto-compaction-retention=16"},
		"Periodic": {"--auto-compaction-retention=500ms"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			flags = append(flags, "--auto-maintenance", fmt.Sprintf("--quota-backend-bytes=%d", quota))
			c := newClusterAt(t, plainSite, kvorums(size), flags...).start()
			var writers sync.WaitGroup
			for key := range keys {
				writers.Go(func() {
					c.members[key%len(c.members)].overwrite(fmt.Sprint(key), valueBytes, 10*quota/valueBytes/keys)
				})
			}
			if writers.Wait(); t.Failed() {
				return
			}
			c.members[0].awaitNoSpaceCleared()
			c.members[0].put("last", "value")
			t.Logf("%v early compactions, %v defragmentations, %v cleared alarms",
				c.actions("compact"), c.actions("defragment"), c.actions("disarm"))
			// The regular compaction of this mode is five minutes away.
			if name == "Revision" && c.actions("compact") == 0 {
				t.Error("no early compaction was counted")
			}
			var servers []*peers.Server
			for _, m := range c.members {
				servers = append(servers, m.Server)
			}
			peers.ExpectSameData(t, peers.Seats(t, servers...))
		})
	}
}

func TestQuotaRecoveryWithTLSAuthenticationAndALearner(t *testing.T) {
	t.Parallel()
	const learnerQuota = 1 << 20
	c := newClusterAt(t, mainCA(t).Site, kvorums(1), "--auto-maintenance", "--client-cert-auth").start()
	first := c.members[0]
	learner := c.newMember("--initial-cluster-state=existing", fmt.Sprintf("--quota-backend-bytes=%d", learnerQuota))
	change(t, first.MemberAdd, &pb.MemberAddRequest{PeerURLs: []string{learner.PeerURL}, IsLearner: true},
		"Peer URLs already exists")
	learner.Start()
	first.enableAuth()
	put := &pb.PutRequest{Key: []byte("key"), Value: make([]byte, learnerQuota/8)}
	peers.Eventually(t, func() string {
		if _, err := once(first.Put, put); err == nil || !first.hasAlarm(pb.AlarmType_NOSPACE) {
			return "the learner has raised no alarm"
		}
		return ""
	})
	first.awaitLog(alarmPersists, 0)
	if line := first.LastLine(alarmPersists); !strings.Contains(line, fmt.Sprintf("%x", learner.id())) {
		t.Errorf("the log does not name the learner: %s", line)
	}
	// No retention is set, so the whole history must still exist.
	retry(t, first.Range, &pb.RangeRequest{Key: put.Key, Revision: 2})

	change(t, first.Compact, &pb.CompactionRequest{Revision: first.header().Revision}, "has been compacted")
	first.awaitNoSpaceCleared()
	first.put("key", "value")
	learner.awaitLog("auto-maintenance is defragmenting the database", 0)
	peers.Eventually(t, func() string {
		if c.actions("defragment") == 0 || c.actions("disarm") == 0 {
			return "the actions were not counted"
		}
		return ""
	})
}

func TestAlarmPersistsWhileAMemberCannotReportItsSize(t *testing.T) {
	t.Parallel()
	c := newClusterAt(t, plainSite, append(kvorums(2), peers.EtcdProgram))
	first, other := c.members[0], c.members[2]
	first.AddFlags("--auto-maintenance")
	c.start()
	first.raise(pb.AlarmType_NOSPACE, first.id())
	peers.Eventually(t, func() string {
		if line := first.LastLine(alarmPersists); !strings.Contains(line, "does not report its size") {
			return "the log does not explain the alarm: " + line
		}
		return ""
	})
	if !first.hasAlarm(pb.AlarmType_NOSPACE) {
		t.Fatal("the alarm was cleared")
	}
	change(t, first.MemberRemove, &pb.MemberRemoveRequest{ID: other.id()}, "member not found")
	first.awaitNoSpaceCleared()
}

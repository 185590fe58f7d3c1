package compat

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	dto "github.com/prometheus/client_model/go"
	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

// Names that the alerts of etcd's mixin and the panels of Grafana's dashboard 3070 read of a cluster, and
// the labels that they ask for. Prometheus itself makes `up`.
var watchedSeries = []struct{ name, labels string }{
	{"etcd_disk_backend_commit_duration_seconds", ""},
	{"etcd_disk_wal_fsync_duration_seconds", ""},
	{"etcd_mvcc_db_total_size_in_bytes", ""},
	{"etcd_mvcc_db_total_size_in_use_in_bytes", ""},
	{"etcd_network_client_grpc_received_bytes_total", ""},
	{"etcd_network_client_grpc_sent_bytes_total", ""},
	{"etcd_network_peer_received_bytes_total", "From"},
	{"etcd_network_peer_round_trip_time_seconds", "To"},
	{"etcd_network_peer_sent_bytes_total", "To"},
	{"etcd_network_peer_sent_failures_total", "To"},
	{"etcd_server_has_leader", ""},
	{"etcd_server_leader_changes_seen_total", ""},
	{"etcd_server_proposals_applied_total", ""},
	{"etcd_server_proposals_committed_total", ""},
	{"etcd_server_proposals_failed_total", ""},
	{"etcd_server_proposals_pending", ""},
	{"etcd_server_quota_backend_bytes", ""},
	{"grpc_server_handled_total", `grpc_code="Unavailable" grpc_method="Range" grpc_service="etcdserverpb.KV" grpc_type="unary"`},
	{"grpc_server_handled_total", `grpc_service="etcdserverpb.Lease" grpc_type="bidi_stream"`},
	{"grpc_server_handled_total", `grpc_service="etcdserverpb.Watch" grpc_type="bidi_stream"`},
	{"grpc_server_handling_seconds", `grpc_method="Range" grpc_type="unary"`},
	{"grpc_server_started_total", `grpc_service="etcdserverpb.Lease" grpc_type="bidi_stream"`},
	{"grpc_server_started_total", `grpc_service="etcdserverpb.Watch" grpc_type="bidi_stream"`},
	{"grpc_server_started_total", `grpc_type="unary"`},
	{"process_resident_memory_bytes", ""},
}

// Metrics that a cluster shows or not as it happens.
var metricsByChance = []string{
	"etcd_network_peer_received_failures_total", "etcd_network_snapshot_send_failures",
	"etcd_network_snapshot_receive_failures", "etcd_network_server_stream_failures_total",
}

// A cluster of either program goes through the same: what it shows has the same names, texts, types,
// labels and bounds, and alerts and dashboards find what they read.
func TestMetricsOfAClusterAreNamedAlike(t *testing.T) {
	peers.FullOnly(t)
	var shown [2]map[string]string
	for i, program := range []peers.Program{peers.EtcdProgram, peers.KvorumProgram} {
		c := peers.StartCluster(t, []peers.Program{program, program, program},
			"--metrics=extensive", "--snapshot-count=50", "--snapshot-catchup-entries=10")
		removeKilled := changeMembers(t, c, program)
		// kvorum deletes the series of a removed member, and only the killed one is sure to have failures.
		var all metricFamilies
		peers.Eventually(t, func() string {
			all = scrapeAll(t, c)
			if all["etcd_network_disconnected_peers_total"] == nil {
				return "no member has noticed the disconnection"
			}
			return missingSeries(all)
		})
		removeKilled()
		peers.Eventually(t, func() string {
			maps.Copy(all, scrapeAll(t, c))
			if known := knownPeers(all); known[0] != 3 {
				return fmt.Sprint("some know the removed member still: ", known)
			}
			return ""
		})
		shown[i] = shapes(all)
		shown[i]["values"] = changesShown(all)
		if program == peers.KvorumProgram && all["etcd_debugging_mvcc_db_total_size_in_bytes"] == nil {
			t.Error("the dashboard's panel of the database's size is empty")
		}
		for _, m := range c.Members {
			if m.Running() {
				m.Stop()
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(shown[0])) {
		want, got := shown[0][name], shown[1][name]
		if want != got && !hasReason(absentMetrics, name) && !slices.Contains(metricsByChance, name) {
			t.Errorf("%s\nreference: %s\nkvorum:    %s", name, want, got)
		}
	}
}

// changeMembers adds a learner that needs a snapshot, promotes it, and kills another member. It
// returns a function that removes the killed member.
func changeMembers(t *testing.T, c *peers.Cluster, program peers.Program) func() {
	t.Helper()
	client := c.Client(t, c.Members...)
	patiently := func(what string, call func(context.Context) error) {
		t.Helper()
		peers.Eventually(t, func() string {
			if err := call(peers.WithTimeout(t)); err != nil {
				return fmt.Sprintf("%s: %v", what, err)
			}
			return ""
		})
	}
	client.Watch(peers.WithTimeout(t), "k")
	for i := range 200 {
		patiently("put", func(ctx context.Context) error {
			_, err := client.Put(ctx, "k", fmt.Sprint(i))
			return err
		})
	}
	patiently("lease", func(ctx context.Context) error {
		lease, err := client.Grant(ctx, 100)
		if err == nil {
			_, err = client.KeepAliveOnce(ctx, lease.ID)
		}
		return err
	})
	learner := c.NewMember(program, c.Members...)
	var added *clientv3.MemberAddResponse
	patiently("member add", func(ctx context.Context) (err error) {
		added, err = client.MemberAddAsLearner(ctx, []string{learner.PeerURL})
		return err
	})
	if _, err := client.MemberPromote(peers.WithTimeout(t), added.Member.ID); err == nil {
		t.Error("a learner became a voter before it was there")
	}
	learner.Start()
	patiently("member promote", func(ctx context.Context) error {
		_, err := client.MemberPromote(ctx, added.Member.ID)
		return err
	})
	ended, id := follower(t, client, c.Members[:3])
	ended.Kill()
	patiently("put without a member", func(ctx context.Context) error {
		_, err := client.Put(ctx, "k", "later")
		return err
	})
	return func() {
		patiently("member remove", func(ctx context.Context) error {
			_, err := client.MemberRemove(ctx, id)
			return err
		})
	}
}

// follower returns a member whose end takes no counts of the leader's with it, and its id.
func follower(t *testing.T, client *clientv3.Client, members []*peers.Server) (*peers.Server, uint64) {
	t.Helper()
	for _, m := range members {
		status, err := client.Status(peers.WithTimeout(t), m.Addr)
		if err != nil {
			t.Fatal(err)
		}
		if status.Leader != status.Header.MemberId {
			return m, status.Header.MemberId
		}
	}
	t.Fatal("all lead")
	return nil, 0
}

// scrapeAll joins what the running members show.
func scrapeAll(t *testing.T, c *peers.Cluster) metricFamilies {
	t.Helper()
	all := metricFamilies{}
	for _, m := range c.Members {
		if !m.Running() {
			continue
		}
		for name, f := range scrape(t, m.Addr) {
			if all[name] == nil {
				all[name] = f
			} else {
				all[name].Metric = append(all[name].Metric, f.GetMetric()...)
			}
		}
	}
	return all
}

func missingSeries(families metricFamilies) string {
	var missing []string
	for _, wanted := range watchedSeries {
		fits := func(m *dto.Metric) bool {
			for _, label := range strings.Fields(wanted.labels) {
				if !strings.Contains(seriesName(m), label) {
					return false
				}
			}
			return true
		}
		if !slices.ContainsFunc(families[wanted.name].GetMetric(), fits) {
			missing = append(missing, wanted.name+"{"+wanted.labels+"}")
		}
	}
	return strings.Join(missing, ", ")
}

// changesShown renders what the changes of the members have left behind.
func changesShown(families metricFamilies) string {
	promoted, reasons := 0.0, map[string]bool{}
	for _, m := range families["etcd_server_learner_promote_successes"].GetMetric() {
		promoted += m.GetCounter().GetValue()
	}
	for _, m := range families["etcd_server_learner_promote_failures"].GetMetric() {
		reasons[seriesName(m)] = true
	}
	return fmt.Sprint("known peers ", knownPeers(families), ", promoted ", promoted, ", not promoted ", slices.Sorted(maps.Keys(reasons)))
}

// knownPeers counts the values: 1 of a member that another knows, 0 of one that it knew.
func knownPeers(families metricFamilies) map[float64]int {
	known := map[float64]int{}
	for _, m := range families["etcd_network_known_peers"].GetMetric() {
		known[m.GetGauge().GetValue()]++
	}
	return known
}

// shapes renders what has to be the same of each family; the values of labels are ids.
func shapes(families metricFamilies) map[string]string {
	shapes := map[string]string{}
	for name, f := range families {
		labels := map[string]bool{}
		for _, m := range f.GetMetric() {
			for _, label := range m.GetLabel() {
				labels[label.GetName()] = true
			}
		}
		shapes[name] = fmt.Sprint(f.GetType(), " ", f.GetHelp(), " ", slices.Sorted(maps.Keys(labels)), " ", bucketsOf(f))
	}
	return shapes
}

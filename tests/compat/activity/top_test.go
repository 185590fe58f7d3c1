package activity

import (
	"bufio"
	"context"
	"fmt"
	"math"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"kvorum/tests/compat/peers"
)

type row struct {
	PrefixText, User, CertificateName, Address, Error        string
	Writes, WriteBytes, Reads, ReadBytes, Events, EventBytes float64
}

type topReport struct {
	Total                      row
	Members, Prefixes, Clients []row
	SlowWatchers               []struct {
		Address, KeyText                      string
		WatchID, RevisionsBehind, QueuedBytes int64
		BlockedSeconds                        float64
	}
}

func top(t *testing.T, m *peers.Server, args ...string) topReport {
	t.Helper()
	return decode[topReport](t, run(t, m, 0, append([]string{"top", "--once", "-w=json"}, args...)...))
}

// pace starts `request` at a fixed rate until the test ends. The schedule is absolute and requests
// overlap, so latency does not lower the rate.
func pace(t *testing.T, perSecond int, request func(ctx context.Context, n int)) {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	slots, begin := make(chan struct{}, 200), time.Now()
	period := time.Second / time.Duration(perSecond)
	ticks := time.Tick(period)
	running.Go(func() {
		for n := 0; t.Context().Err() == nil; n++ {
			for time.Since(begin) < time.Duration(n)*period {
				<-ticks
			}
			slots <- struct{}{}
			running.Go(func() { request(t.Context(), n); <-slots })
		}
	})
}

func TestTopReportsKnownRates(t *testing.T) {
	t.Parallel()
	m := peers.StartCluster(t, []peers.Program{ours, ours, ours}, "--bcrypt-cost=4").Members
	enableAuth(t, m[0])
	alice := []*clientv3.Client{logIn(t, m[0], "alice"), logIn(t, m[1], "alice")}
	bob, value := logIn(t, m[2], "bob"), strings.Repeat("v", 4000)
	peers.MustValue(bob.Put(peers.WithTimeout(t), "/app/config/c", value))(t)
	for range 2 {
		events := bob.Watch(t.Context(), "/app/jobs/", clientv3.WithPrefix())
		go func() {
			for range events {
			}
		}()
	}
	pace(t, 40, func(ctx context.Context, n int) { alice[n%2].Put(ctx, fmt.Sprint("/app/jobs/", n), value) })
	pace(t, 60, func(ctx context.Context, _ int) { bob.Get(ctx, "/app/config/c") })

	// A stall at either end of a sample changes the real rate, so a miss is repeated with a longer one.
	seconds := 1
	peers.Eventually(t, func() (misses string) {
		seconds++
		r := top(t, m[0], asRoot, fmt.Sprintf("--interval=%ds", seconds))
		rows := map[string]row{"total": r.Total}
		for _, got := range append(r.Prefixes, r.Clients...) {
			rows[got.PrefixText+got.User+"@"+got.Address] = got
		}
		for name, want := range map[string][3]float64{
			"total": {40, 60, 80}, "/app/jobs/@": {40, 0, 80}, "/app/config/@": {0, 60, 0},
			"alice@127.0.0.1": {40, 0, 0}, "bob@127.0.0.1": {0, 60, 80},
		} {
			got, size := rows[name], float64(len(value))
			for i, rate := range []float64{
				got.Writes, got.Reads, got.Events, got.WriteBytes / size, got.ReadBytes / size, got.EventBytes / size,
			} {
				if math.Abs(rate-want[i%3]) > want[i%3]/10 {
					misses += fmt.Sprintf("%s: got %+v, want %v\n", name, got, want)
					break
				}
			}
		}
		t.Logf("over %d s: %+v", seconds, r.Total)
		return misses
	})
	expectParts(t, run(t, m[0], 1, "top", asAlice), "requires the root role")
	expectParts(t, run(t, m[0], 2, "top"), "pass --user")
}

func TestTopShowsCertificateNames(t *testing.T) {
	t.Parallel()
	ca := peers.NewAuthority(t)
	m := peers.StartClusterAt(t, ca.Site, []peers.Program{ours}).Members[0]
	client := m.Client(t)
	pace(t, 20, func(ctx context.Context, _ int) { client.Get(ctx, "k") })
	dir := ca.Path("clients/root")
	peers.Eventually(t, func() string {
		r := top(t, m, "--interval=300ms",
			"--cacert="+dir+"/ca.pem", "--cert="+dir+"/client.pem", "--key="+dir+"/client-key.pem")
		if len(r.Clients) != 1 || r.Clients[0].CertificateName != "root" || r.Clients[0].User != "" {
			return fmt.Sprintf("%+v", r)
		}
		return ""
	})
}

func TestTopFindsTheWatcherThatDoesNotRead(t *testing.T) {
	t.Parallel()
	m := peers.StartKvorum(t)
	client := m.Client(t)
	// clientv3 would buffer all events, and so would a growing flow control window.
	conn := peers.MustValue(grpc.NewClient(m.Addr, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithStaticStreamWindowSize(64<<10)))(t)
	defer conn.Close()
	stalled := peers.MustValue(pb.NewWatchClient(conn).Watch(t.Context()))(t)
	peers.MustValue(0, stalled.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte("k"), WatchId: 7},
	}}))(t)
	peers.MustValue(stalled.Recv())(t)
	healthy := client.Watch(t.Context(), "k", clientv3.WithRev(1))
	const puts = 40
	for range puts {
		peers.MustValue(client.Put(peers.WithTimeout(t), "k", strings.Repeat("v", 100_000)))(t)
		<-healthy
	}

	slow := top(t, m, "--interval=200ms").SlowWatchers
	if len(slow) != 1 {
		t.Fatalf("want one slow watcher: %+v", slow)
	}
	if w := slow[0]; w.WatchID != 7 || w.KeyText != "k" || !strings.HasPrefix(w.Address, "127.0.0.1:") ||
		w.RevisionsBehind < puts/2 || w.QueuedBytes/100_000 != w.RevisionsBehind || w.BlockedSeconds < 0.2 {
		t.Errorf("%+v", w)
	}
	for received := 0; received < puts; {
		received += len(peers.MustValue(stalled.Recv())(t).Events)
	}
	if slow := top(t, m, "--interval=100ms").SlowWatchers; len(slow) != 0 {
		t.Errorf("the watcher has caught up: %+v", slow)
	}
}

func TestTopNamesMissingMembers(t *testing.T) {
	t.Parallel()
	m := peers.StartCluster(t, []peers.Program{ours, ours, peers.EtcdProgram}).Members
	once := []string{"top", "--once", "--interval=100ms"}
	expectParts(t, run(t, m[2], 10, once...), "2 of 3 members", "is not included: etcd and older")
	m[1].Kill()
	m[2].Kill()
	expectParts(t, run(t, m[0], 10, once...), "1 of 3 members", "connection refused")
}

func TestTopSurvivesARestartAndAnInvalidatedToken(t *testing.T) {
	t.Parallel()
	m := peers.StartKvorum(t, "--bcrypt-cost=4")
	enableAuth(t, m)
	cmd := command(t, m, "top", "-w=json", "--interval=100ms", asRoot)
	lines := bufio.NewScanner(peers.MustValue(cmd.StdoutPipe())(t))
	peers.Must(t, cmd.Start())
	t.Cleanup(func() { cmd.Wait() })
	await := func(matches func(member row) bool) {
		t.Helper()
		for lines.Scan() {
			if matches(decode[topReport](t, lines.Text()).Members[0]) {
				return
			}
		}
		t.Fatal("top has exited")
	}
	await(func(member row) bool { return member.Error == "" })
	m.Stop()
	await(func(member row) bool { return member.Error != "" })
	m.Start()
	peers.MustValue(logIn(t, m, "root").UserChangePassword(peers.WithTimeout(t), "root", password))(t)
	bob := logIn(t, m, "bob")
	pace(t, 20, func(ctx context.Context, _ int) { bob.Get(ctx, "/app/k") })
	await(func(member row) bool { return member.Reads > 0 })
}

func TestInvalidArguments(t *testing.T) {
	t.Parallel()
	m := peers.StartKvorum(t)
	for _, args := range [][]string{
		{"top", "a", "b"}, {"top", strings.Repeat("p", 257)}, {"top", "--depth=0"}, {"top", "--limit=1001"},
		{"top", "--interval=0"}, {"top", "--interval=2m"}, {"top", "--sort-by=size"},
		{"history", ""}, {"history", "k", "--limit=0"}, {"history", "k", "--rev=-1"},
	} {
		expectParts(t, run(t, m, 128, args...), "Error: ")
	}
}

package activity

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

const samplePath = "/v3/kvorum/activity"

// fetch sends a POST request, and returns the body of the response or the error.
func fetch(ctx context.Context, m *peers.Server, path, body string) string {
	request, _ := http.NewRequestWithContext(ctx, http.MethodPost, m.URL()+path, strings.NewReader(body))
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	return string(text)
}

// startSample returns when the member has received the request. The channel yields the response.
func startSample(ctx context.Context, t *testing.T, m *peers.Server, d time.Duration) <-chan string {
	received := func() float64 {
		return m.Metrics(t).Sum("grpc_server_msg_received_total", `grpc_method="Sample"`)
	}
	before, response := received(), make(chan string, 1)
	go func() {
		response <- fetch(ctx, m, samplePath, fmt.Sprintf(`{"duration_milliseconds":%d}`, d.Milliseconds()))
	}()
	peers.Eventually(t, func() string {
		if received() == before {
			return "the sample has not started"
		}
		return ""
	})
	return response
}

func sendEachKindOfRequest(t *testing.T, m *peers.Server) {
	client, ctx := m.Client(t), peers.WithTimeout(t)
	peers.MustValue(client.Put(ctx, "small", "12345"))(t)
	peers.MustValue(client.Put(ctx, "large", strings.Repeat("v", 200_000)))(t)
	peers.MustValue(client.Get(ctx, "large"))(t)
	peers.MustValue(client.Delete(ctx, "range/", clientv3.WithPrefix()))(t)
	if _, err := client.Put(ctx, "rejected", "", clientv3.WithLease(1)); err == nil {
		t.Fatal("the lease exists")
	}
	never, skipped := clientv3.Compare(clientv3.Version("compared"), "=", 9), clientv3.OpPut("skipped", "")
	nested := clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpPut("txn/a", "1"), clientv3.OpGet("txn/a")}, nil)
	peers.MustValue(client.Txn(ctx).If(never).Then(skipped).Else(nested, clientv3.OpDelete("txn/b")).Commit())(t)
	peers.MustValue(client.Txn(ctx).If(never).Then(skipped).Commit())(t)
	peers.MustValue(client.Txn(ctx).Then(clientv3.OpGet("txn/a")).Commit())(t)
	chunks := peers.MustValue(pb.NewKVClient(client.ActiveConnection()).RangeStream(ctx,
		&pb.RangeRequest{Key: []byte("stream/"), RangeEnd: []byte("stream0")}))(t)
	for err := error(nil); err == nil; {
		_, err = chunks.Recv()
	}
	fetch(ctx, m, "/v3/kv/put", `{"key":"anNvbg=="}`) // "json"
	fetch(ctx, m, "/v3/lease/grant", `{"ID":2,"TTL":600}`)
	fetch(ctx, m, "/v3/lock/lock", `{"name":"bG9jaw==","lease":2}`) // "lock"
	fetch(ctx, m, "/v3/lock/unlock", `{"key":"bG9jay8y"}`)          // "lock/2"
}

func TestSampleCountsEachKindOfRequestExactly(t *testing.T) {
	t.Parallel()
	m := peers.StartKvorum(t)
	var puts []clientv3.Op
	for i := range 50 { // RangeStream needs several chunks for these.
		puts = append(puts, clientv3.OpPut(fmt.Sprint("stream/", i), ""))
	}
	peers.MustValue(m.Client(t).Txn(peers.WithTimeout(t)).Then(puts...).Commit())(t)
	type counts struct {
		Writes     int `json:",string"`
		WriteBytes int `json:"write_bytes,string"`
		Reads      int `json:",string"`
	}
	want := map[string]counts{
		"small": {1, 10, 0}, "large": {1, 200_005, 1}, "range/": {1, 6, 0}, "txn/": {2, 11, 2},
		"compared": {0, 0, 1}, "stream/": {0, 0, 1}, "json": {1, 4, 0}, "lock/": {2, 12, 1},
	}
	duration := time.Duration(0)
	peers.Eventually(t, func() string {
		duration += time.Second // A slow host may not finish the requests within the first sample.
		response := startSample(t.Context(), t, m, duration)
		sendEachKindOfRequest(t, m)
		sample := decode[struct {
			Prefixes []struct {
				Prefix []byte
				Counts counts
			}
			Clients []struct{ Client struct{ Address string } }
		}](t, <-response)
		got := map[string]counts{}
		for _, p := range sample.Prefixes {
			got[string(p.Prefix)] = p.Counts
		}
		if !maps.Equal(got, want) || len(sample.Clients) != 1 || sample.Clients[0].Client.Address != "127.0.0.1" {
			return fmt.Sprintf("got %v from %v, want %v", got, sample.Clients, want)
		}
		return ""
	})
}

func TestSamplesAreLimitedAndEndWithTheirClientOrTheMember(t *testing.T) {
	t.Parallel()
	m := peers.StartKvorum(t)
	expectParts(t, fetch(t.Context(), m, samplePath, `{"depth":-1}`), "depth must be between 1 and 16")
	awaitResponse := func(part string) {
		t.Helper()
		peers.Eventually(t, func() string {
			if body := fetch(t.Context(), m, samplePath, `{"duration_milliseconds":100}`); !strings.Contains(body, part) {
				return "got " + body
			}
			return ""
		})
	}
	first := startSample(t.Context(), t, m, time.Minute)
	ctx, disconnect := context.WithCancel(t.Context())
	for range 7 {
		startSample(ctx, t, m, time.Minute)
	}
	awaitResponse("too many activity samples")
	disconnect()
	awaitResponse("elapsed_microseconds")
	m.Stop()
	expectParts(t, <-first, "server stopped")
}

func TestSampleIsWithheldIfAuthenticationIsEnabledMeanwhile(t *testing.T) {
	t.Parallel()
	for duration := time.Second; ; duration *= 2 {
		m := peers.StartKvorum(t, "--bcrypt-cost=4")
		begin := time.Now()
		response := startSample(t.Context(), t, m, duration)
		enableAuth(t, m)
		if time.Since(begin) < duration {
			expectParts(t, <-response, "user name is empty")
			expectParts(t, fetch(t.Context(), m, samplePath, "{}"), "user name is empty")
			return
		}
	}
}

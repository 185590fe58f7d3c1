// Package isolation runs one heavy or stuck client at a time beside 20 ordinary clients, none of
// which may see an error or lose its lease.
package isolation

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"kvorum/tests/compat/peers"
	"kvorum/tests/compat/route"
)

const (
	heavyPrefix  = "heavy/"
	heavyTimeout = 2 * time.Minute
	memoryLimit  = 256 << 20

	// A range of 50 MiB.
	largeRangeKeys       = 1024
	largeRangeValueBytes = 50 << 10
)

func TestMain(m *testing.M) { peers.RunTests(m.Run) }

// size selects a parameter of the short or of the full form.
func size[T any](short, full T) T {
	if testing.Short() {
		return short
	}
	return full
}

// beside runs the heavy client while the ordinary clients work.
func beside(t *testing.T, e route.Endpoint, heavy func(ctx context.Context, others *bystanders)) {
	t.Helper()
	others := startBystanders(t, e)
	ctx, cancel := context.WithTimeout(t.Context(), heavyTimeout)
	defer cancel()
	heavy(ctx, others)
	// The first step may have started earlier. The second shows that the leases are still alive.
	others.awaitSteps(t, 2)
}

// concurrently calls request from n goroutines, and fails the test if any of the calls fails.
func concurrently(t *testing.T, n int, request func(i int) error) {
	t.Helper()
	errs := make([]error, n)
	start := make(chan struct{})
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			<-start
			errs[i] = request(i)
		})
	}
	close(start)
	all.Wait()
	if errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil }); len(errs) > 0 {
		t.Errorf("%d of the heavy client's %d goroutines failed: %v", len(errs), n, errs[0])
	}
}

func randomValue(bytes int) []byte {
	value := make([]byte, bytes)
	rand.Read(value)
	return value
}

func heavyKey(i int) string { return fmt.Sprintf("%s%06d", heavyPrefix, i) }

func heavyRange() *pb.RangeRequest {
	return &pb.RangeRequest{Key: []byte(heavyPrefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(heavyPrefix))}
}

// fill writes the heavy client's keys with incompressible values.
func fill(t *testing.T, e route.Endpoint, keys, valueBytes int) {
	t.Helper()
	const writers = 4
	client := e.Server.Client(t)
	batch := min(128, (1<<20)/valueBytes)
	concurrently(t, writers, func(writer int) error {
		for first := writer * batch; first < keys; first += writers * batch {
			var puts []clientv3.Op
			for i := first; i < min(first+batch, keys); i++ {
				puts = append(puts, clientv3.OpPut(heavyKey(i), string(randomValue(valueBytes))))
			}
			if _, err := client.Txn(peers.WithTimeout(t)).Then(puts...).Commit(); err != nil {
				return err
			}
		}
		return nil
	})
	if t.Failed() {
		t.FailNow()
	}
}

func readRange(ctx context.Context, p protocol, request *pb.RangeRequest, keys int) error {
	var response pb.RangeResponse
	err := p.call(ctx, rangeMethod, request, &response)
	if err == nil && len(response.Kvs) != keys {
		return fmt.Errorf("the range has %d keys, want %d", len(response.Kvs), keys)
	}
	return err
}

func memoryLimitFlag(t *testing.T) string {
	t.Helper()
	if peers.OriginalUnderTest(t) {
		t.Skip("etcd has no memory limit")
	}
	return fmt.Sprint("--memory-limit-bytes=", memoryLimit)
}

// The burst itself is served too: the server applies backpressure instead of rejecting it.
func TestIsolationFromABurstOfLargeGets(t *testing.T) {
	const goroutines, valueBytes = 500, 50_000
	for _, r := range []route.Route{route.TCP, route.TLS} {
		t.Run(r.Name, func(t *testing.T) {
			e := r.Start(t)
			fill(t, e, 1, valueBytes)
			client := grpcProtocol{e.GRPC(t)}
			beside(t, e, func(ctx context.Context, _ *bystanders) {
				concurrently(t, goroutines, func(int) error {
					for range size(4, 40) {
						if err := expectValue(ctx, client, heavyKey(0), valueBytes); err != nil {
							return err
						}
					}
					return nil
				})
			})
		})
	}
}

func TestIsolationFromABurstOfCacheMisses(t *testing.T) {
	const goroutines, valueBytes = 5000, 1000
	bursts := size(3, 20)
	e := route.TCP.Start(t)
	fill(t, e, bursts*goroutines, valueBytes)
	e.Server.Stop() // A restart empties the caches, and no key is read twice.
	e.Server.Start()
	client := grpcProtocol{e.GRPC(t)}
	beside(t, e, func(ctx context.Context, _ *bystanders) {
		for burst := 0; burst < bursts && !t.Failed(); burst++ {
			concurrently(t, goroutines, func(i int) error {
				return expectValue(ctx, client, heavyKey(i*bursts+burst), valueBytes)
			})
		}
	})
}

// A stuckClient requests the large range several times and never reads the responses. Its requests
// have no deadline, so only the server can free their memory.
type stuckClient func(t *testing.T, s *peers.Server, ranges int)

// requestRanges does not receive the responses, so their streams run out of flow-control window.
func requestRanges(t *testing.T, conn *grpc.ClientConn, ranges int) {
	t.Helper()
	for range ranges {
		stream, err := conn.NewStream(t.Context(), &grpc.StreamDesc{}, rangeMethod.grpc)
		if err == nil {
			err = stream.SendMsg(heavyRange())
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// stalledStreams still reads its socket and answers pings.
func stalledStreams(t *testing.T, s *peers.Server, ranges int) {
	requestRanges(t, route.TCP.To(t, s).GRPC(t), ranges)
}

// frozenGRPC receives nothing at all, like a stopped process.
func frozenGRPC(t *testing.T, s *peers.Server, ranges int) {
	e := route.TCP.Over(route.Link{}).To(t, s)
	conn := e.GRPC(t)
	if err := (grpcProtocol{conn}).live(peers.WithTimeout(t)); err != nil {
		t.Fatal(err)
	}
	e.Link.Responses.Hold(t)
	requestRanges(t, conn, ranges)
}

// frozenJSON uses one HTTP/1.1 connection per request.
func frozenJSON(t *testing.T, s *peers.Server, ranges int) {
	e := route.TCP.Over(route.Link{}).To(t, s)
	e.Link.Responses.Hold(t)
	client := newJSON(t, e)
	for range ranges {
		go client.fetch(t.Context(), rangeMethod.json, heavyRange())
	}
}

func TestIsolationFromAStuckClient(t *testing.T) {
	for _, c := range []struct {
		name              string
		stuck             stuckClient
		limited, fullOnly bool
	}{
		{name: "Frozen", stuck: frozenGRPC},
		{name: "FrozenWithMemoryLimit", stuck: frozenGRPC, limited: true, fullOnly: true},
		{name: "StalledStreams", stuck: stalledStreams, fullOnly: true},
		{name: "StalledStreamsWithMemoryLimit", stuck: stalledStreams, limited: true},
		{name: "FrozenJSON", stuck: frozenJSON, fullOnly: true},
		{name: "FrozenJSONWithMemoryLimit", stuck: frozenJSON, limited: true, fullOnly: true},
	} {
		if c.fullOnly && testing.Short() {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			ranges, flags := 12, []string(nil)
			if c.limited {
				ranges, flags = 3, []string{memoryLimitFlag(t)}
			}
			e := route.TCP.Start(t, flags...)
			fill(t, e, largeRangeKeys, largeRangeValueBytes)
			beside(t, e, func(ctx context.Context, others *bystanders) {
				c.stuck(t, e.Server, ranges)
				others.awaitSteps(t, int64(size(2*time.Second, 20*time.Second)/period))
				if err := readRange(ctx, grpcProtocol{e.GRPC(t)}, heavyRange(), largeRangeKeys); err != nil {
					t.Errorf("another client's range read failed: %v", err)
				}
			})
		})
	}
}

// The server believes that it has 64 CPUs. It may reject some of the sorted range reads, but must
// stay within the memory limit and its documented tolerance of 10%.
func TestIsolationFromSortedRangesUnderAMemoryLimit(t *testing.T) {
	const ranges = 64
	site := peers.Site{Enter: []string{"env", "GOMAXPROCS=64"}}
	e := route.TCP.To(t, peers.StartKvorumAt(t, site, memoryLimitFlag(t)))
	fill(t, e, largeRangeKeys, largeRangeValueBytes)
	request := heavyRange()
	request.SortTarget, request.SortOrder = pb.RangeRequest_VALUE, pb.RangeRequest_DESCEND
	beside(t, e, func(ctx context.Context, _ *bystanders) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		// The short form cancels the remaining reads when a few have been served.
		enough := size[int64](4, ranges)
		var served atomic.Int64
		concurrently(t, ranges, func(int) error {
			switch err := readRange(ctx, grpcProtocol{e.GRPC(t)}, request, largeRangeKeys); {
			case err == nil:
				if served.Add(1) == enough {
					cancel()
				}
			case served.Load() < enough && status.Convert(err).Message() != rpctypes.ErrTooManyRequests.Error():
				return err
			}
			return nil
		})
		if served.Load() == 0 {
			t.Error("all range reads were rejected")
		}
	})
	peak := e.Server.PeakMemory()
	t.Logf("peak memory: %d MiB", peak>>20)
	if peak > memoryLimit*11/10 {
		t.Errorf("the server exceeded its limit of %d MiB", memoryLimit>>20)
	}
}

func TestIsolationFromLargeJSONRanges(t *testing.T) {
	const valueBytes = 500
	keys := size(25_000, 100_000)
	e := route.TCP.Start(t)
	fill(t, e, keys, valueBytes)
	client := newJSON(t, e)
	beside(t, e, func(ctx context.Context, others *bystanders) {
		others.limitUrgentLatency()
		concurrently(t, 2, func(int) error {
			body, err := client.open(ctx, rangeMethod.json, heavyRange())
			if err != nil {
				return err
			}
			defer body.Close()
			// Parsing the response would delay the ordinary clients in this process.
			bytes, err := io.Copy(io.Discard, body)
			if err == nil && bytes < int64(keys*valueBytes) {
				return fmt.Errorf("the response has only %d bytes", bytes)
			}
			return err
		})
	})
}

func TestIsolationFromALargeDelete(t *testing.T) {
	keys := size(50_000, 200_000)
	e := route.TCP.Start(t)
	fill(t, e, keys, 100)
	beside(t, e, func(ctx context.Context, others *bystanders) {
		others.limitUrgentLatency()
		all := heavyRange()
		response, err := pb.NewKVClient(e.GRPC(t)).DeleteRange(ctx, &pb.DeleteRangeRequest{Key: all.Key, RangeEnd: all.RangeEnd})
		if err != nil || response.Deleted != int64(keys) {
			t.Errorf("the delete returned %v, %v", response, err)
		}
	})
}

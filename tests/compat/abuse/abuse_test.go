// Package abuse sends a server what none should take in, while well-behaved clients use it.
package abuse

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/net/http2"

	"kvorum/tests/compat/peers"
)

const (
	abusers      = 8
	bystanders   = 20
	mostGrowth   = 256 << 20 // of the server's memory
	longestGet   = time.Second
	putPath      = "/etcdserverpb.KV/Put"
	hugeMessage  = 700 << 20
	inflatedSize = 512 << 20
)

// An abuse is what one connection does once; each abuser repeats it on a new one. It returns what is wrong
// with the answer, if the server gives one.
type abuse struct {
	name  string
	offer []string // the protocols of its TLS
	do    func(ctx context.Context, c net.Conn) error
}

var abuses = []abuse{
	{"LongHeaderLine", nil, sendLongLine},
	{"GzipBomb", []string{"h2"}, sendGzipBomb},
	{"HugeMessage", []string{"h2"}, sendHugeMessage},
	{"EndlessHead", []string{"h2"}, sendEndlessHead},
	{"UnfinishedMessages", []string{"h2"}, sendUnfinishedMessages},
}

// While some clients send what no server should take in, the others' watches go on, their reads are
// answered in time, and the server's memory stays what it was, but for a bound.
func TestAbuseDisturbsNobodyElse(t *testing.T) {
	lasts := time.Minute
	if testing.Short() {
		lasts = 3 * time.Second
	}
	secure := peers.Site{
		ClientTLS: func() *tls.Config { return &tls.Config{InsecureSkipVerify: true} },
		Flags:     []string{"--auto-tls"},
	}
	for port, site := range map[string]peers.Site{"Plain": {}, "TLS": secure} {
		for _, a := range abuses {
			t.Run(port+a.name, func(t *testing.T) {
				s := peers.StartKvorumAt(t, site)
				others := startBystanders(t, s)
				others.awaitEvents(t, 1)
				before := resetPeakMemory(t, s)
				tried := a.repeat(t, s, lasts)
				others.awaitEvents(t, others.written.Load())
				others.stop()
				grown := s.PeakMemory() - before
				longest := time.Duration(others.longest.Load())
				t.Logf("%d times; memory grew by %d MiB, the longest get took %v", tried, grown>>20, longest)
				if grown > mostGrowth {
					t.Errorf("the server's memory grew by %d MiB", grown>>20)
				}
				if longest > longestGet && !testing.Short() { // which other tests may run beside
					t.Errorf("a get took %v", longest)
				}
			})
		}
	}
}

// repeat has all abusers at it for so long, and returns how often they did it.
func (a abuse) repeat(t *testing.T, s *peers.Server, lasts time.Duration) int64 {
	t.Helper()
	// Ended by hand: what fails by a deadline can do so before the context says that it is over.
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	defer time.AfterFunc(lasts, cancel).Stop()
	var tried atomic.Int64
	var all sync.WaitGroup
	for range abusers {
		all.Go(func() {
			for ctx.Err() == nil {
				err := a.once(ctx, s)
				if ctx.Err() == nil && err != nil {
					t.Errorf("%s: %v", a.name, err)
					return
				}
				tried.Add(1)
			}
		})
	}
	all.Wait()
	return tried.Load()
}

func (a abuse) once(ctx context.Context, s *peers.Server) error {
	dialer := net.Dialer{Timeout: peers.CallTimeout}
	c, err := dialer.DialContext(ctx, "tcp", s.Addr)
	if err != nil {
		return err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	if config := s.ClientTLS(); config != nil {
		config.NextProtos = a.offer
		secured := tls.Client(c, config)
		if err := secured.HandshakeContext(ctx); err != nil {
			return err
		}
		c = secured
	}
	return a.do(ctx, c)
}

// -- what they send ---------------------------------------------------------------------------------

func sendLongLine(_ context.Context, c net.Conn) error {
	for _, size := range []int{65 << 10, 4 << 20} {
		if _, err := fmt.Fprintf(c, "GET /version HTTP/1.1\r\nHost: x\r\nX-Long: %s\r\n\r\n",
			strings.Repeat("x", size)); err != nil {
			return nil // it had enough
		}
		if _, err := io.CopyN(io.Discard, c, 20); err != nil {
			return nil
		}
	}
	return nil
}

// Gzip's data may be of several parts.
var gzipBomb = sync.OnceValue(func() []byte {
	const parts = 64
	var part bytes.Buffer
	w := gzip.NewWriter(&part)
	io.CopyN(w, zeros{}, inflatedSize/parts)
	w.Close()
	return bytes.Repeat(part.Bytes(), parts)
})

func sendGzipBomb(ctx context.Context, c net.Conn) error {
	bomb := gzipBomb()
	message := io.MultiReader(announce(1, len(bomb)), bytes.NewReader(bomb))
	status, _, err := call(ctx, c, message, "gzip")
	if err == nil && status != "8" {
		return fmt.Errorf("a message that expands to %d MiB ends in status %q", inflatedSize>>20, status)
	}
	return nil
}

func sendHugeMessage(ctx context.Context, c net.Conn) error {
	message := io.MultiReader(announce(0, hugeMessage), io.LimitReader(zeros{}, hugeMessage))
	status, text, err := call(ctx, c, message, "")
	want := fmt.Sprintf("grpc: received message larger than max (%d vs. 2097152)", hugeMessage)
	if err != nil || status != "8" || text != want {
		return fmt.Errorf("a huge message ends in status %q, %q, error %v", status, text, err)
	}
	return nil
}

// Fields of one byte each, in frames that never say that they are the last.
func sendEndlessHead(_ context.Context, c net.Conn) error {
	io.WriteString(c, http2.ClientPreface)
	framer := http2.NewFramer(c, c)
	framer.WriteSettings()
	fields := bytes.Repeat([]byte{0x82}, 16<<10)
	err := framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: fields})
	for sent := 0; err == nil; sent += len(fields) {
		if sent > 64<<20 {
			return errors.New("the head of a request may take 64 MiB")
		}
		err = framer.WriteContinuation(1, false, fields)
	}
	return nil
}

// The first half of many messages, each as large as allowed.
func sendUnfinishedMessages(ctx context.Context, c net.Conn) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	const size = 2_000_000
	conn, err := (&http2.Transport{}).NewClientConn(c)
	if err != nil {
		return err
	}
	var all sync.WaitGroup
	for range 200 {
		all.Go(func() {
			rest := &untilDone{ctx}
			request(ctx, conn, io.MultiReader(announce(0, size), io.LimitReader(zeros{}, size/2), rest), "")
		})
	}
	all.Wait()
	return nil
}

// call sends one message of a put on a connection of its own.
func call(ctx context.Context, c net.Conn, message io.Reader, encoding string) (status, text string, err error) {
	conn, err := (&http2.Transport{}).NewClientConn(c)
	if err != nil {
		return "", "", err
	}
	return request(ctx, conn, message, encoding)
}

func request(ctx context.Context, conn *http2.ClientConn, message io.Reader, encoding string) (status, text string, err error) {
	r, err := http.NewRequestWithContext(ctx, "POST", "http://test"+putPath, message)
	if err != nil {
		return "", "", err
	}
	r.Header = http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}}
	if encoding != "" {
		r.Header.Set("Grpc-Encoding", encoding)
	}
	resp, err := conn.RoundTrip(r)
	if err != nil {
		return "", "", err
	}
	defer resp.Body.Close()
	io.Copy(io.Discard, resp.Body)
	for _, end := range []http.Header{resp.Trailer, resp.Header} {
		if status = end.Get("Grpc-Status"); status != "" {
			return status, end.Get("Grpc-Message"), nil
		}
	}
	return "", "", errors.New("no status")
}

// announce is what stands before a message of gRPC.
func announce(compressed byte, size int) io.Reader {
	return bytes.NewReader(binary.BigEndian.AppendUint32([]byte{compressed}, uint32(size)))
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}

// untilDone has nothing to read, and ends with its context.
type untilDone struct{ ctx context.Context }

func (u *untilDone) Read([]byte) (int, error) {
	<-u.ctx.Done()
	return 0, u.ctx.Err()
}

// -- the others -------------------------------------------------------------------------------------

// crowd is clients of good conduct, each with a connection of its own, on which it watches and reads.
type crowd struct {
	stop    func()
	written atomic.Int64 // revisions
	longest atomic.Int64 // get, in nanoseconds
	seen    [bystanders]atomic.Int64
}

func startBystanders(t *testing.T, s *peers.Server) *crowd {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	var all sync.WaitGroup
	c := &crowd{stop: sync.OnceFunc(func() { cancel(); all.Wait() })}
	t.Cleanup(c.stop)
	for i := range bystanders {
		conn := s.Client(t).ActiveConnection()
		// The bare stream: the library's watches begin anew when theirs has ended.
		stream, err := pb.NewWatchClient(conn).Watch(ctx)
		if err == nil {
			err = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
				CreateRequest: &pb.WatchCreateRequest{Key: []byte("watched")}}})
		}
		if err == nil {
			_, err = stream.Recv()
		}
		if err != nil {
			t.Fatalf("watching: %v", err)
		}
		all.Go(func() { c.watch(ctx, t, stream, i) })
		all.Go(func() { c.get(ctx, t, pb.NewKVClient(conn)) })
	}
	writer := pb.NewKVClient(s.Client(t).ActiveConnection())
	all.Go(func() { c.write(ctx, t, writer) })
	return c
}

func (c *crowd) watch(ctx context.Context, t *testing.T, stream pb.Watch_WatchClient, i int) {
	for {
		response, err := stream.Recv()
		if ctx.Err() != nil {
			return
		}
		if err != nil || response.Canceled {
			t.Errorf("a watch has ended: %v, %v", response, err)
			return
		}
		c.seen[i].Add(int64(len(response.Events)))
	}
}

func (c *crowd) get(ctx context.Context, t *testing.T, kv pb.KVClient) {
	pause := time.NewTicker(20 * time.Millisecond)
	defer pause.Stop()
	for {
		began := time.Now()
		_, err := kv.Range(ctx, &pb.RangeRequest{Key: []byte("watched")})
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			t.Errorf("a get has failed: %v", err)
			return
		}
		took := int64(time.Since(began))
		for most := c.longest.Load(); took > most && !c.longest.CompareAndSwap(most, took); {
			most = c.longest.Load()
		}
		<-pause.C
	}
}

func (c *crowd) write(ctx context.Context, t *testing.T, kv pb.KVClient) {
	pause := time.NewTicker(50 * time.Millisecond)
	defer pause.Stop()
	for {
		_, err := kv.Put(ctx, &pb.PutRequest{Key: []byte("watched"), Value: []byte("v")})
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			t.Errorf("a put has failed: %v", err)
			return
		}
		c.written.Add(1)
		<-pause.C
	}
}

// awaitEvents returns when every watch has seen so many writes.
func (c *crowd) awaitEvents(t *testing.T, count int64) {
	t.Helper()
	peers.Eventually(t, func() string {
		for i := range c.seen {
			if seen := c.seen[i].Load(); seen < count {
				return fmt.Sprintf("a watch has seen %d of %d writes", seen, count)
			}
		}
		return ""
	})
}

// -- the server's memory ----------------------------------------------------------------------------

func resetPeakMemory(t *testing.T, s *peers.Server) int64 {
	t.Helper()
	if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", s.Pid()), []byte("5"), 0); err != nil {
		t.Fatal(err)
	}
	return s.PeakMemory()
}

package accidents

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"
)

const (
	// requestTimeout is the deadline of the clients' requests and of the health probes.
	requestTimeout = 3 * time.Second
	writeInterval  = 500 * time.Millisecond
	keyPrefix      = "/accidents/"
)

// dial returns a connection to the client port of a host. It reconnects quickly after a restart.
func dial(t testing.TB, ip string) *grpc.ClientConn {
	t.Helper()
	conn, err := grpc.NewClient("passthrough:///"+ip+":2379", grpc.WithNoProxy(),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: pollInterval, Multiplier: 1, MaxDelay: pollInterval},
			MinConnectTimeout: requestTimeout,
		}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

// call sends one request with requestTimeout.
func call[Request, Response any](
	method func(context.Context, Request, ...grpc.CallOption) (Response, error), request Request,
) (Response, error) {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	return method(ctx, request)
}

// write is an acknowledged put. Each key is written once.
type write struct {
	key      string
	token    string // The unique start of the value, by which the write can be found on a disk.
	revision int64  // It is 0 if the member that responded had diverged.
	via      *member
	// forfeit is true if an accident has broken Raft's assumptions, so that the cluster may lose the write.
	forfeit bool
}

// clients writes to each member in the background, and keeps a ledger of the acknowledged writes.
type clients struct {
	members []*member
	keys    atomic.Int64
	cancel  context.CancelFunc // It is nil while the background writers are paused.
	writers sync.WaitGroup

	mu     sync.Mutex
	ledger []write // In the order of acknowledgement.
}

// newClients returns clients that are paused.
func newClients(t testing.TB, members []*member) *clients {
	c := &clients{members: members}
	t.Cleanup(c.pause)
	return c
}

// put writes a new key through the member.
func (c *clients) put(m *member) error {
	w := write{key: fmt.Sprintf("%s%06d", keyPrefix, c.keys.Add(1)), token: fmt.Sprintf("token:%016x", rand.Uint64())}
	value := w.token + strings.Repeat(".", 200)
	response, err := call(m.kv().Put, &pb.PutRequest{Key: []byte(w.key), Value: []byte(value)})
	if err != nil {
		return err
	}
	w.revision, w.via = response.Header.Revision, m
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ledger = append(c.ledger, w)
	return nil
}

func (c *clients) resume() {
	if c.cancel != nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	c.cancel = cancel
	for _, m := range c.members {
		c.writers.Go(func() {
			for {
				select {
				case <-ctx.Done():
					return
				case <-time.After(writeInterval):
					c.put(m) // The observations judge failures.
				}
			}
		})
	}
}

// pause returns when no background write is in flight.
func (c *clients) pause() {
	if c.cancel != nil {
		c.cancel()
		c.writers.Wait()
		c.cancel = nil
	}
}

// acknowledged returns a copy of the ledger.
func (c *clients) acknowledged() []write {
	c.mu.Lock()
	defer c.mu.Unlock()
	return append([]write(nil), c.ledger...)
}

// mark returns the current position in the ledger.
func (c *clients) mark() int { return len(c.acknowledged()) }

// forfeitSince marks the writes that were acknowledged after the mark as forfeit.
func (c *clients) forfeitSince(mark int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := mark; i < len(c.ledger); i++ {
		c.ledger[i].forfeit = true
	}
}

// forgetRevisionsSince drops the revisions that a diverged member has returned after the mark.
func (c *clients) forgetRevisionsSince(mark int, diverged *member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := mark; i < len(c.ledger); i++ {
		if c.ledger[i].via == diverged {
			c.ledger[i].revision = 0
		}
	}
}

// reset replaces the ledger. The clients must be paused.
func (c *clients) reset(ledger []write) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ledger = ledger
}

// write returns when the members have acknowledged count writes, and each of them at least one.
func (tr *trial) write(members []*member, count int) {
	tr.Helper()
	for i := range max(count, len(members)) {
		m := members[i%len(members)]
		tr.await("a write through "+m.name, func() error { return tr.clients.put(m) })
	}
}

// readAll returns the keys of the clients that the member serves.
func readAll(m *member, serializable bool) (*pb.RangeResponse, error) {
	return call(m.kv().Range, &pb.RangeRequest{
		Key: []byte(keyPrefix), RangeEnd: []byte(keyPrefix + "~"), Serializable: serializable,
	})
}

func (m *member) status() (*pb.StatusResponse, error) {
	return call(pb.NewMaintenanceClient(m.conn).Status, &pb.StatusRequest{})
}

// id returns the ID of a running member.
func (tr *trial) id(m *member) (id uint64) {
	tr.Helper()
	tr.await("the ID of "+m.name, func() error {
		status, err := m.status()
		id = status.GetHeader().GetMemberId()
		return err
	})
	return id
}

// term returns the Raft term of a running member.
func (tr *trial) term(m *member) (term uint64) {
	tr.Helper()
	tr.await("the term of "+m.name, func() error {
		status, err := m.status()
		term = status.GetRaftTerm()
		return err
	})
	return term
}

func (tr *trial) leader() (leader *member) {
	tr.Helper()
	tr.await("a leader", func() error {
		for _, leader = range tr.members {
			if status, err := leader.status(); err == nil && status.Leader == status.Header.MemberId {
				return nil
			}
		}
		return errors.New("no member is the leader")
	})
	return leader
}

package soak

import (
	"context"
	cryptorand "crypto/rand"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const (
	podPrefix   = "/registry/pods/"       // Small values that are overwritten.
	bulkPrefix  = "/registry/configmaps/" // Large values that are overwritten.
	coldPrefix  = "/registry/secrets/"    // Small values that are written once.
	eventPrefix = "/registry/events/"     // Keys that expire with their lease.
	lockPrefix  = "/locks/"
	readerRole  = "reader"

	podCount, bulkCount = 200, 16
	bulkValueBytes      = 512 << 10
	podInterval         = 100 * time.Millisecond
	leaseSeconds        = 10
)

var smallValue = strings.Repeat("status: Running\n", 32)

// workload is the traffic of well-behaved clients.
type workload struct {
	settings  settings
	bulkValue []byte
	began     time.Time

	writes, writtenBytes      atomic.Int64 // They count acknowledged puts.
	writeLatency, readLatency latencies

	// Each of these belongs to one activity.
	oldestColdKey, nextColdKey int
	marks                      []mark // The positions at the last calls of compact, oldest first.
}

// mark is a position in the history.
type mark struct{ revision, writtenBytes int64 }

func newWorkload(s settings) *workload {
	w := &workload{settings: s, bulkValue: make([]byte, bulkValueBytes)}
	cryptorand.Read(w.bulkValue[:int(s.randomShare*bulkValueBytes)])
	return w
}

// preload writes the pods, and as many cold keys as the run will replace.
func (w *workload) preload(ctx context.Context, client *clientv3.Client) error {
	w.nextColdKey = int(w.settings.duration / w.settings.coldKeyInterval)
	var puts []clientv3.Op
	for i := range podCount {
		puts = append(puts, clientv3.OpPut(keyOf(podPrefix, i), smallValue))
	}
	for i := range w.nextColdKey {
		puts = append(puts, clientv3.OpPut(keyOf(coldPrefix, i), smallValue))
	}
	for len(puts) > 0 {
		size := min(len(puts), 100)
		commit := func() error { return errorOf(client.Txn(ctx).Then(puts[:size]...).Commit()) }
		if err := retry(ctx, commit); err != nil {
			return err
		}
		puts = puts[size:]
	}
	return nil
}

func (w *workload) start(a *activities) {
	s := w.settings
	w.began = time.Now()
	bulkInterval := time.Duration(bulkValueBytes / s.bulkBytesPerSecond * float64(time.Second))
	a.schedule("bulk put", bulkInterval, 8, w.putBulk)
	a.schedule("pod update", podInterval, 4, w.updatePod)
	a.repeat("cold key", s.coldKeyInterval, w.addColdKey)
	a.repeat("compaction", s.compactionInterval, w.compact)
	a.repeat("paginated range", 3*time.Second, listColdKeys)
	a.repeat("lease", time.Second, w.useLease)
	a.repeat("lock", 2*time.Second, contendForLock)
	a.repeat("election", 5*time.Second, campaign)
	a.repeat("short watch", time.Second, watchBriefly)
	a.repeat("login", 4*time.Second, w.logIn)
	a.declare("long watch")
	for _, m := range a.members {
		a.running.Go(func() { watchForever(a, m) })
	}
}

func keyOf(prefix string, number int) string { return fmt.Sprintf("%s%08d", prefix, number) }

// countWrite counts a put if it has succeeded, and returns its error.
func (w *workload) countWrite(valueBytes int, err error) error {
	if err == nil {
		w.writes.Add(1)
		w.writtenBytes.Add(int64(valueBytes))
	}
	return err
}

// putBulk uses the generated client, because clientv3 would copy the value.
func (w *workload) putBulk(ctx context.Context, m *member) error {
	put := &pb.PutRequest{Key: []byte(keyOf(bulkPrefix, rand.IntN(bulkCount))), Value: w.bulkValue}
	return w.countWrite(bulkValueBytes, errorOf(clientv3.RetryKVClient(m.client).Put(ctx, put)))
}

// updatePod reads a key and overwrites it unless it has changed, as the Kubernetes API server does.
func (w *workload) updatePod(ctx context.Context, m *member) error {
	key, began := keyOf(podPrefix, rand.IntN(podCount)), time.Now()
	current, err := m.client.Get(ctx, key)
	if err != nil {
		return err
	}
	if len(current.Kvs) != 1 {
		return fmt.Errorf("%s is missing", key)
	}
	w.readLatency.add(time.Since(began))
	began = time.Now()
	response, err := m.client.Txn(ctx).
		If(clientv3.Compare(clientv3.ModRevision(key), "=", current.Kvs[0].ModRevision)).
		Then(clientv3.OpPut(key, smallValue)).Else(clientv3.OpGet(key)).Commit()
	if err != nil || !response.Succeeded {
		return err
	}
	w.writeLatency.add(time.Since(began))
	return w.countWrite(len(smallValue), nil)
}

// addColdKey writes a key that stays. After the warm-up it also deletes the oldest one, so that
// the live data is constant while long-lived records keep appearing among the overwritten ones.
func (w *workload) addColdKey(ctx context.Context, m *member) error {
	ops := []clientv3.Op{clientv3.OpPut(keyOf(coldPrefix, w.nextColdKey), smallValue)}
	if time.Since(w.began) > w.settings.warmUp {
		ops = append(ops, clientv3.OpDelete(keyOf(coldPrefix, w.oldestColdKey)))
	}
	if _, err := m.client.Txn(ctx).Then(ops...).Commit(); err != nil {
		return err
	}
	w.nextColdKey++
	w.oldestColdKey += len(ops) - 1
	return w.countWrite(len(smallValue), nil)
}

// compact discards the history before one of its earlier calls, as the Kubernetes API server does.
func (w *workload) compact(ctx context.Context, m *member) error {
	now, err := m.client.Get(ctx, "compact_rev_key")
	if err != nil {
		return err
	}
	revision := w.nextCompaction(mark{now.Header.Revision, w.writtenBytes.Load()})
	if revision == 0 {
		return nil
	}
	return errorOf(m.client.Compact(ctx, revision))
}

// nextCompaction records the current position. It returns the newest recorded revision after which
// enough history remains, or 0 if there is none. It returns each position at most once.
func (w *workload) nextCompaction(now mark) (revision int64) {
	w.marks = append(w.marks, now)
	for len(w.marks) > w.settings.retainedIntervals &&
		now.writtenBytes-w.marks[0].writtenBytes >= w.settings.retainedBytes {
		revision, w.marks = w.marks[0].revision, w.marks[1:]
	}
	return revision
}

func listColdKeys(ctx context.Context, m *member) error {
	from, end := coldPrefix, clientv3.WithRange(clientv3.GetPrefixRangeEnd(coldPrefix))
	for range 3 {
		page, err := m.client.Get(ctx, from, end, clientv3.WithLimit(100))
		if err != nil || !page.More {
			return err
		}
		from = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
	}
	return nil
}

// useLease attaches a new key to a new lease. Half of the leases are revoked, and half expire.
func (w *workload) useLease(ctx context.Context, m *member) error {
	lease, err := m.client.Grant(ctx, leaseSeconds)
	if err != nil {
		return err
	}
	key := fmt.Sprintf("%s%x", eventPrefix, lease.ID)
	_, err = m.client.Put(ctx, key, smallValue, clientv3.WithLease(lease.ID))
	if w.countWrite(len(smallValue), err) != nil {
		return err
	}
	if _, err := m.client.KeepAliveOnce(ctx, lease.ID); err != nil || rand.IntN(2) == 0 {
		return err
	}
	return errorOf(m.client.Revoke(ctx, lease.ID))
}

func inSession(ctx context.Context, m *member, use func(*concurrency.Session) error) error {
	session, err := concurrency.NewSession(m.client,
		concurrency.WithContext(ctx), concurrency.WithTTL(leaseSeconds))
	if err != nil {
		return err
	}
	return errors.Join(use(session), session.Close())
}

// contendForLock has two sessions acquire and release a lock with a new name.
func contendForLock(ctx context.Context, m *member) error {
	name, results := lockPrefix+cryptorand.Text(), make(chan error)
	for range 2 {
		go func() {
			results <- inSession(ctx, m, func(session *concurrency.Session) error {
				mutex := concurrency.NewMutex(session, name)
				if err := mutex.Lock(ctx); err != nil {
					return err
				}
				return mutex.Unlock(ctx)
			})
		}()
	}
	return errors.Join(<-results, <-results)
}

func campaign(ctx context.Context, m *member) error {
	return inSession(ctx, m, func(session *concurrency.Session) error {
		election := concurrency.NewElection(session, lockPrefix+cryptorand.Text())
		if err := election.Campaign(ctx, m.Name); err != nil {
			return err
		}
		return election.Resign(ctx)
	})
}

// watchBriefly adds a watch with a past revision to the stream of watchForever, and cancels it
// after its first response.
func watchBriefly(ctx context.Context, m *member) error {
	now, err := m.client.Get(ctx, podPrefix)
	if err != nil {
		return err
	}
	response, ok := <-m.client.Watch(ctx, podPrefix,
		clientv3.WithPrefix(), clientv3.WithRev(now.Header.Revision-5))
	if !ok {
		return errors.New("the watch received no event")
	}
	return response.Err()
}

// watchForever watches the pods on one member until the run stops.
func watchForever(a *activities, m *member) {
	for pause(a.ctx, retryInterval) {
		for response := range m.client.Watch(a.ctx, podPrefix,
			clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithProgressNotify()) {
			a.count("long watch", response.Err())
		}
	}
}

// logIn attempts a login with an unknown name. It then adds a user, logs in as that user, and
// deletes the user, unless users may no longer change.
func (w *workload) logIn(ctx context.Context, m *member) error {
	name := cryptorand.Text()
	if _, err := m.client.Authenticate(ctx, name, password); !errors.Is(err, rpctypes.ErrAuthFailed) {
		return fmt.Errorf("the login of an unknown user returned %v", err)
	}
	if time.Since(w.began) > w.settings.userChanges {
		return errorOf(m.client.Authenticate(ctx, rootUser, password))
	}
	return errors.Join(
		errorOf(m.client.UserAdd(ctx, name, password)),
		errorOf(m.client.UserGrantRole(ctx, name, readerRole)),
		errorOf(m.client.Authenticate(ctx, name, password)),
		errorOf(m.client.UserDelete(ctx, name)))
}

// latencies collects the latencies between two samples. It is thread-safe.
type latencies struct {
	mu           sync.Mutex
	milliseconds []float64
}

func (l *latencies) add(latency time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.milliseconds = append(l.milliseconds, 1000*latency.Seconds())
}

// take returns the latencies since its last call, in milliseconds.
func (l *latencies) take() []float64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	taken := l.milliseconds
	l.milliseconds = nil
	return taken
}

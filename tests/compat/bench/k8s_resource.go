package main

// This file writes and lists the objects of one Kubernetes resource, as an API server does.

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"kvorum/tests/compat/bench/certs"
	"kvorum/tests/compat/bench/k8sobjects"
	"kvorum/tests/compat/bench/keyrange"
)

const (
	// watchCachePageKeys is the page size with which an API server fills its watch cache.
	watchCachePageKeys = 10_000
	// The strides are primes, so consecutive writes are far apart and each cycle visits every object.
	// They differ, so that updates do not read the previous values in the order of their creation.
	updateStride   = 7919
	creationStride = 2_654_435_761
	retryPause     = 50 * time.Millisecond

	listCommand = "list-resource"
)

// objectSource generates the keys and values of a resource. Keys ascend with the object's number.
type objectSource interface {
	Key(object int) string
	Value(object int, version int64) []byte
}

// resourceKind selects the objects of a resource. A child process receives it as an argument.
type resourceKind string

const (
	encodedLeases resourceKind = "leases"
	encodedPods   resourceKind = "pods"
	encodedEvents resourceKind = "events"
)

// objects returns the key prefix and the source of a number of objects, or nil for an unknown kind.
func (k resourceKind) objects(count int) (string, objectSource) {
	switch k {
	case encodedLeases:
		source := k8sobjects.Leases()
		return source.Prefix, source
	case encodedPods:
		source := k8sobjects.Pods(count)
		return source.Prefix, source
	case encodedEvents:
		source := k8sobjects.Events(count)
		return source.Prefix, source
	}
	return "", nil
}

// change identifies an update, or the watch event that reports it.
type change struct {
	revision int64
	key      string
	previous int64  // the revision that the update replaced
	checksum uint32 // of the new value
}

// timedChange has the intended send time of an update, or the arrival time of an event.
type timedChange struct {
	change
	at time.Time
}

type storedObject struct {
	mu       sync.Mutex // An update waits for the previous update of the same object.
	revision int64
}

// resource is a set of objects with a common key prefix, and the history of their updates.
type resource struct {
	objectSource
	kind         resourceKind
	prefix       string
	writeRate    int // per second
	objects      []storedObject
	updates      atomic.Int64
	writtenBytes atomic.Int64 // of the keys and values that write has stored

	mu           sync.Mutex
	acknowledged []timedChange
}

func newResource(kind resourceKind, objects, writeRate int) *resource {
	prefix, source := kind.objects(objects)
	return &resource{objectSource: source, kind: kind, prefix: prefix, writeRate: writeRate,
		objects: make([]storedObject, objects)}
}

// createInBatches stores all objects, many in each transaction, and records their revisions.
func (r *resource) createInBatches(ctx context.Context, b *Bed) error {
	err := putBatches(ctx, b, len(r.objects), func(i int) clientv3.Op {
		return clientv3.OpPut(r.Key(i), string(r.Value(i, 0)))
	})
	if err != nil {
		return err
	}
	return r.loadRevisions(ctx, b.Server)
}

// loadRevisions records the revisions of the objects that the server already stores.
func (r *resource) loadRevisions(ctx context.Context, server *Server) error {
	client, err := server.Connect(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	_, err = r.list(ctx, client, func(object int, kv *mvccpb.KeyValue) {
		r.objects[object].revision = kv.ModRevision
	}, clientv3.WithKeysOnly())
	return err
}

// list reads all objects in pages at one revision, which it returns. It fails unless it receives
// exactly the resource's keys, in order.
func (r *resource) list(ctx context.Context, client *clientv3.Client, visit func(int, *mvccpb.KeyValue),
	options ...clientv3.OpOption) (revision int64, err error) {
	listed := 0
	revision, err = keyrange.VisitPages(ctx, client, r.prefix, func(kv *mvccpb.KeyValue) error {
		if listed == len(r.objects) || string(kv.Key) != r.Key(listed) {
			return fmt.Errorf("unexpected key %s at position %d of the list", kv.Key, listed)
		}
		visit(listed, kv)
		listed++
		return nil
	}, append(options, clientv3.WithLimit(watchCachePageKeys))...)
	if err != nil {
		return 0, err
	}
	if listed != len(r.objects) {
		return 0, fmt.Errorf("the list of %s has %d keys, expected %d", r.prefix, listed, len(r.objects))
	}
	return revision, nil
}

// listInChildProcess lists all objects as list does, and returns the revision.
func (r *resource) listInChildProcess(ctx context.Context, server *Server) (int64, error) {
	args := []string{server.Addr(), string(r.kind), strconv.Itoa(len(r.objects))}
	if s := server.secure; s != nil {
		args = append(args, s.CA, s.ClientCert, s.ClientKey)
	}
	output, err := runChild(ctx, listCommand, args...)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(output, 10, 64)
}

// listResource is the child process of listInChildProcess. It prints the revision.
func listResource(args []string) error {
	if len(args) != 3 && len(args) != 6 {
		return fmt.Errorf("expected ADDRESS KIND COUNT [CA CERT KEY], got %q", args)
	}
	objects, err := strconv.Atoi(args[2])
	if err != nil {
		return err
	}
	r := newResource(resourceKind(args[1]), objects, 0)
	if r.objectSource == nil {
		return fmt.Errorf("unknown kind %q", args[1])
	}
	config := clientv3.Config{Endpoints: args[:1], Logger: zap.NewNop()}
	if len(args) == 6 {
		if config.TLS, err = certs.LoadClientConfig(args[3], args[4], args[5]); err != nil {
			return err
		}
	}
	client, err := clientv3.New(config)
	if err != nil {
		return err
	}
	defer client.Close()
	revision, err := r.list(context.Background(), client, func(int, *mvccpb.KeyValue) {})
	if err == nil {
		_, err = fmt.Print(revision)
	}
	return err
}

// create creates the nth object, in an order that mixes the pods of different Deployments.
func (r *resource) create(ctx context.Context, client *clientv3.Client, n int) error {
	_, err := r.write(ctx, client, n*creationStride%len(r.objects))
	return err
}

// nextToUpdate returns the object whose update is next.
func (r *resource) nextToUpdate() int {
	return int(r.updates.Add(1) * updateStride % int64(len(r.objects)))
}

// updateNext updates the next object, and records the update for the verification of watches.
func (r *resource) updateNext(ctx context.Context, client *clientv3.Client, due time.Time) error {
	written, err := r.write(ctx, client, r.nextToUpdate())
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.acknowledged = append(r.acknowledged, timedChange{written, due})
	return nil
}

// write stores a new version of an object, with a transaction that is guarded by the object's
// revision, which is 0 for a new object. It retries while the cluster is unavailable.
func (r *resource) write(ctx context.Context, client *clientv3.Client, index int) (change, error) {
	object := &r.objects[index]
	object.mu.Lock()
	defer object.mu.Unlock()
	key, value := []byte(r.Key(index)), r.Value(index, object.revision)
	request := &pb.TxnRequest{
		Compare: []*pb.Compare{{Key: key, Target: pb.Compare_MOD, Result: pb.Compare_EQUAL,
			TargetUnion: &pb.Compare_ModRevision{ModRevision: object.revision}}},
		Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key, Value: value}}}},
	}
	get := []*pb.RequestOp{{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: key}}}}
	if object.revision != 0 { // An API server reads the conflicting object only in an update.
		request.Failure = get
	}
	kv := pb.NewKVClient(client.ActiveConnection()) // It avoids clientv3's copies of the value.
	begin, retried := time.Now(), false
	response, err := kv.Txn(ctx, request, grpc.WaitForReady(true))
	for status.Code(err) == codes.Unavailable && time.Since(begin) < putPatience && sleep(ctx, retryPause) == nil {
		request.Failure, retried = get, true
		response, err = kv.Txn(ctx, request)
	}
	if err != nil {
		return change{}, fmt.Errorf("writing %s: %w", key, err)
	}
	written := change{response.Header.Revision, string(key), object.revision, crc32.ChecksumIEEE(value)}
	if !response.Succeeded {
		// After a retry, the conflict may be with the first attempt.
		var stored []*mvccpb.KeyValue
		if retried {
			stored = response.Responses[0].GetResponseRange().Kvs
		}
		if len(stored) != 1 || !bytes.Equal(stored[0].Value, value) {
			return change{}, fmt.Errorf("%s does not have the expected revision %d", key, object.revision)
		}
		written.revision = stored[0].ModRevision
	}
	object.revision = written.revision
	r.writtenBytes.Add(int64(len(key) + len(value)))
	return written, nil
}

// changesAfter returns the acknowledged updates after a revision, in revision order.
func (r *resource) changesAfter(revision int64) []timedChange {
	r.mu.Lock()
	defer r.mu.Unlock()
	changes := slices.DeleteFunc(slices.Clone(r.acknowledged), func(c timedChange) bool { return c.revision <= revision })
	slices.SortFunc(changes, func(a, b timedChange) int { return cmp.Compare(a.revision, b.revision) })
	return changes
}

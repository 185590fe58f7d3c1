package main

// This file writes and lists the objects of one Kubernetes resource, as an API server does.

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	// watchCachePageKeys is the page size with which an API server fills its watch cache.
	watchCachePageKeys = 10_000
	// updateStride is a prime, so consecutive updates are far apart and each cycle visits every object.
	updateStride = 7919

	listCommand = "list-resource"
)

// change identifies a write, or the watch event that reports it.
type change struct {
	revision int64
	key      string
}

type storedObject struct {
	mu       sync.Mutex // An update waits for the previous update of the same object.
	revision int64
}

// resource is a set of objects with a common key prefix, and the history of their updates.
type resource struct {
	prefix     string
	valueBytes int
	writeRate  int // per second
	objects    []storedObject
	epoch      time.Time // Times in values are relative to it, and so use the monotonic clock.
	updates    atomic.Int64

	mu           sync.Mutex
	acknowledged []change
}

func newResource(prefix string, objects, valueBytes, writeRate int) *resource {
	return &resource{prefix: prefix, valueBytes: valueBytes, writeRate: writeRate,
		objects: make([]storedObject, objects), epoch: time.Now()}
}

func (r *resource) key(object int) string { return fmt.Sprintf("%sobject-%09d", r.prefix, object) }

// newValue returns the intended send time of a write, followed by incompressible bytes.
func (r *resource) newValue(due time.Time) string {
	value := make([]byte, r.valueBytes)
	rand.Read(value)
	binary.BigEndian.PutUint64(value, uint64(due.Sub(r.epoch)))
	return string(value)
}

// dueTime returns the intended send time that newValue stored in a value of the right size.
func (r *resource) dueTime(value []byte) time.Time {
	return r.epoch.Add(time.Duration(binary.BigEndian.Uint64(value)))
}

// create stores all objects and records their revisions.
func (r *resource) create(ctx context.Context, b *Bed) error {
	err := putBatches(ctx, b, len(r.objects), func(i int) clientv3.Op {
		return clientv3.OpPut(r.key(i), r.newValue(r.epoch))
	})
	if err != nil {
		return err
	}
	client, err := b.Server.Connect(ctx)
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
	options = append(options, clientv3.WithRange(clientv3.GetPrefixRangeEnd(r.prefix)),
		clientv3.WithLimit(watchCachePageKeys))
	listed := 0
	for next, more := r.prefix, true; more; {
		page, err := client.Get(ctx, next, append(options, clientv3.WithRev(revision))...)
		if err != nil {
			return 0, err
		}
		revision = cmp.Or(revision, page.Header.Revision)
		for _, kv := range page.Kvs {
			if listed == len(r.objects) || string(kv.Key) != r.key(listed) {
				return 0, fmt.Errorf("unexpected key %s at position %d of the list", kv.Key, listed)
			}
			visit(listed, kv)
			listed++
		}
		if more = page.More && len(page.Kvs) > 0; more {
			next = r.key(listed-1) + "\x00"
		}
	}
	if listed != len(r.objects) {
		return 0, fmt.Errorf("the list of %s has %d keys, expected %d", r.prefix, listed, len(r.objects))
	}
	return revision, nil
}

// listInChildProcess lists all objects as list does, and returns the revision.
func (r *resource) listInChildProcess(ctx context.Context, server *Server) (int64, error) {
	output, err := runChild(ctx, listCommand, server.Addr(), r.prefix, strconv.Itoa(len(r.objects)))
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(output, 10, 64)
}

// listResource is the child process of listInChildProcess. It prints the revision.
func listResource(args []string) error {
	if len(args) != 3 {
		return fmt.Errorf("expected ADDRESS PREFIX COUNT, got %q", args)
	}
	objects, err := strconv.Atoi(args[2])
	if err != nil {
		return err
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: args[:1], Logger: zap.NewNop()})
	if err != nil {
		return err
	}
	defer client.Close()
	r := &resource{prefix: args[1], objects: make([]storedObject, objects)}
	revision, err := r.list(context.Background(), client, func(int, *mvccpb.KeyValue) {})
	if err == nil {
		_, err = fmt.Print(revision)
	}
	return err
}

// updateNext updates the next object with a transaction that is guarded by the object's revision.
func (r *resource) updateNext(ctx context.Context, client *clientv3.Client, due time.Time) error {
	index := int(r.updates.Add(1) * updateStride % int64(len(r.objects)))
	object, key := &r.objects[index], r.key(index)
	object.mu.Lock()
	defer object.mu.Unlock()
	if err := update(ctx, client, key, r.newValue(due), &object.revision); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.acknowledged = append(r.acknowledged, change{object.revision, key})
	return nil
}

// changesAfter returns the acknowledged updates after a revision, in revision order.
func (r *resource) changesAfter(revision int64) []change {
	r.mu.Lock()
	defer r.mu.Unlock()
	changes := slices.DeleteFunc(slices.Clone(r.acknowledged), func(c change) bool { return c.revision <= revision })
	slices.SortFunc(changes, func(a, b change) int { return cmp.Compare(a.revision, b.revision) })
	return changes
}

package main

// This file watches one Kubernetes resource as an API server does, and verifies the events.

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// resourceWatch is one API server's connection for one resource, and its watch on that connection.
type resourceWatch struct {
	resource *resource
	client   *clientv3.Client
	start    int64        // The watch begins after this revision.
	revision atomic.Int64 // of the last event, or start
	cancel   context.CancelFunc
	done     chan struct{}

	// These fields may be read once done is closed.
	events []timedChange
	err    error

	delays []time.Duration // from each write's intended send time to its event; set by verify
}

// startWatch connects and watches the resource from the current revision.
func startWatch(ctx context.Context, server *Server, r *resource) (*resourceWatch, error) {
	client, err := server.Connect(ctx)
	if err != nil {
		return nil, err
	}
	w := &resourceWatch{resource: r, client: client, done: make(chan struct{})}
	w.start, err = currentRevision(ctx, client)
	if err != nil {
		return nil, errors.Join(err, client.Close())
	}
	w.revision.Store(w.start)
	ctx, w.cancel = context.WithCancel(ctx)
	responses := client.Watch(ctx, r.prefix, clientv3.WithPrefix(), clientv3.WithRev(w.start+1), clientv3.WithPrevKV())
	go func() {
		defer close(w.done)
		if err := w.receive(responses); ctx.Err() == nil {
			w.err = err
		}
	}()
	return w, nil
}

func currentRevision(ctx context.Context, client *clientv3.Client) (int64, error) {
	response, err := client.Get(ctx, readTarget)
	if err != nil {
		return 0, err
	}
	return response.Header.Revision, nil
}

// receive records events until the watch ends, and returns the reason.
func (w *resourceWatch) receive(responses clientv3.WatchChan) error {
	for response := range responses {
		received := time.Now()
		if err := response.Err(); err != nil {
			return err
		}
		for _, event := range response.Events {
			kv := event.Kv
			if len(event.PrevKv.GetValue()) != len(kv.Value) { // All versions of an object have one size.
				return fmt.Errorf("the event of revision %d has a value of %d bytes and a previous value of %d bytes",
					kv.ModRevision, len(kv.Value), len(event.PrevKv.GetValue()))
			}
			reported := change{kv.ModRevision, string(kv.Key), event.PrevKv.GetModRevision(), crc32.ChecksumIEEE(kv.Value)}
			w.events = append(w.events, timedChange{reported, received})
			w.revision.Store(kv.ModRevision)
		}
	}
	return errors.New("the watch was closed")
}

// stop ends the watch and closes its connection. It may be called more than once.
func (w *resourceWatch) stop() {
	w.cancel()
	<-w.done
	w.client.Close()
}

// verify waits for the event of the last write, stops the watch, and compares its events with the
// acknowledged writes.
func (w *resourceWatch) verify(ctx context.Context) error {
	want := w.resource.changesAfter(w.start)
	if len(want) > 0 {
		w.awaitRevision(ctx, want[len(want)-1].revision)
	}
	w.stop()
	if w.err != nil {
		return w.err
	}
	if err := compareEvents(w.events, want); err != nil {
		return err
	}
	for i, write := range want {
		w.delays = append(w.delays, w.events[i].at.Sub(write.at))
	}
	return nil
}

// awaitRevision returns when the watch has reached the revision or has ended, or when ctx is done.
func (w *resourceWatch) awaitRevision(ctx context.Context, revision int64) {
	for w.revision.Load() < revision {
		select {
		case <-w.done:
			return
		case <-ctx.Done():
			return
		case <-time.After(time.Millisecond):
		}
	}
}

// compareEvents returns an error if an event is missing, duplicated, out of order or differs from its write.
func compareEvents(got, want []timedChange) error {
	for i := range min(len(got), len(want)) {
		if got[i].change != want[i].change {
			return fmt.Errorf("received the event %+v, expected %+v", got[i].change, want[i].change)
		}
	}
	if len(got) != len(want) {
		return fmt.Errorf("received %d events, expected %d", len(got), len(want))
	}
	return nil
}

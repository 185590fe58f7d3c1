package main

// This file watches one Kubernetes resource as an API server does, and verifies the events.

import (
	"context"
	"errors"
	"fmt"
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
	events []change
	delays []time.Duration
	err    error
}

// startWatch connects and watches the resource from the current revision. With relist, it first lists
// all objects and then watches from the revision of that list.
func startWatch(ctx context.Context, server *Server, r *resource, relist bool) (*resourceWatch, error) {
	client, err := server.Connect(ctx)
	if err != nil {
		return nil, err
	}
	w := &resourceWatch{resource: r, client: client, done: make(chan struct{})}
	if relist {
		w.start, err = r.listInChildProcess(ctx, server)
	} else {
		w.start, err = currentRevision(ctx, client)
	}
	if err != nil {
		return nil, errors.Join(err, client.Close())
	}
	w.revision.Store(w.start)
	ctx, w.cancel = context.WithCancel(ctx)
	responses := client.Watch(ctx, r.prefix, clientv3.WithPrefix(), clientv3.WithRev(w.start+1), clientv3.WithPrevKV())
	created := time.Now()
	go func() {
		defer close(w.done)
		if err := w.receive(responses, created); ctx.Err() == nil {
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

// receive records events until the watch ends, and returns the reason. It records no delay for writes
// that were due before the watch was created, because that delay is the duration of the list.
func (w *resourceWatch) receive(responses clientv3.WatchChan, created time.Time) error {
	for response := range responses {
		received := time.Now()
		if err := response.Err(); err != nil {
			return err
		}
		for _, event := range response.Events {
			kv := event.Kv
			if len(kv.Value) != w.resource.valueBytes {
				return fmt.Errorf("the event of revision %d has a value of %d bytes", kv.ModRevision, len(kv.Value))
			}
			w.events = append(w.events, change{kv.ModRevision, string(kv.Key)})
			if due := w.resource.dueTime(kv.Value); !due.Before(created) {
				w.delays = append(w.delays, received.Sub(due))
			}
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
// acknowledged writes. An interrupted watch was stopped earlier, and may lack events only at the end.
func (w *resourceWatch) verify(ctx context.Context, interrupted bool) error {
	want := w.resource.changesAfter(w.start)
	if len(want) > 0 {
		w.awaitRevision(ctx, want[len(want)-1].revision)
	}
	w.stop()
	if w.err != nil {
		return w.err
	}
	if interrupted {
		want = want[:min(len(want), len(w.events))]
	}
	return compareEvents(w.events, want)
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

// compareEvents returns an error if an event is missing, duplicated, out of order or has the wrong key.
func compareEvents(got, want []change) error {
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			return fmt.Errorf("received revision %d of %s, expected revision %d of %s",
				got[i].revision, got[i].key, want[i].revision, want[i].key)
		}
	}
	if len(got) != len(want) {
		return fmt.Errorf("received %d events, expected %d", len(got), len(want))
	}
	return nil
}

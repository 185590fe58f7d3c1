package main

import (
	"context"
	"slices"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func TestAWatchMustReceiveEveryAcknowledgedWrite(t *testing.T) {
	a, b, c := change{11, "a"}, change{13, "b"}, change{14, "a"}
	for _, test := range []struct {
		name            string
		events          []change
		interrupted, ok bool
	}{
		{"complete", []change{a, b, c}, false, true},
		{"first missing", []change{b, c}, false, false},
		{"last missing", []change{a, b}, false, false},
		{"duplicate", []change{a, b, c, c}, false, false},
		{"reordered", []change{b, a, c}, false, false},
		{"wrong key", []change{a, {13, "a"}, c}, false, false},
		{"interrupted", []change{a, b}, true, true},
		{"interrupted with a gap", []change{a, c}, true, false},
	} {
		watch := &resourceWatch{
			resource: &resource{acknowledged: []change{c, {10, "before the watch"}, a, b}},
			client:   clientv3.NewCtxClient(context.Background()),
			start:    10, cancel: func() {}, done: make(chan struct{}), events: test.events,
		}
		close(watch.done)
		if err := watch.verify(context.Background(), test.interrupted); (err == nil) != test.ok {
			t.Errorf("%s: got %v", test.name, err)
		}
	}
}

func TestWatchDelayCountsFromTheIntendedSendTime(t *testing.T) {
	r := newResource("pods/", 1, podBytes, 1)
	r.epoch = time.Now().Add(-3 * time.Hour)
	event := func(revision int64, due time.Duration) *clientv3.Event {
		value := []byte(r.newValue(r.epoch.Add(due)))
		return &clientv3.Event{Kv: &mvccpb.KeyValue{Key: []byte("a"), ModRevision: revision, Value: value}}
	}
	responses := make(chan clientv3.WatchResponse, 1)
	responses <- clientv3.WatchResponse{Events: []*clientv3.Event{event(2, 0), event(3, 2*time.Hour)}}
	close(responses)
	watch := &resourceWatch{resource: r}
	if watch.receive(responses, r.epoch.Add(time.Hour)) == nil {
		t.Error("a closed watch was not reported")
	}
	if want := []change{{2, "a"}, {3, "a"}}; !slices.Equal(watch.events, want) {
		t.Errorf("got events %v, want %v", watch.events, want)
	}
	if len(watch.delays) != 1 || watch.delays[0].Truncate(time.Hour) != time.Hour {
		t.Errorf("got delays %v, want one of an hour", watch.delays)
	}
}

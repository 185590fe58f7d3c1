package main

import (
	"context"
	"hash/crc32"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// endedWatch returns a watch from revision 10 that has received its last event.
func endedWatch(acknowledged, events []timedChange) *resourceWatch {
	watch := &resourceWatch{
		resource: &resource{acknowledged: acknowledged}, client: clientv3.NewCtxClient(context.Background()),
		start: 10, cancel: func() {}, done: make(chan struct{}), events: events,
	}
	close(watch.done)
	return watch
}

func TestAWatchMustReceiveEveryAcknowledgedWrite(t *testing.T) {
	write := func(revision int64, key string, previous int64, checksum uint32) timedChange {
		return timedChange{change: change{revision, key, previous, checksum}}
	}
	a, b, c := write(11, "a", 2, 7), write(13, "b", 3, 8), write(14, "a", 11, 9)
	for _, test := range []struct {
		name   string
		events []timedChange
		ok     bool
	}{
		{"complete", []timedChange{a, b, c}, true},
		{"first missing", []timedChange{b, c}, false},
		{"last missing", []timedChange{a, b}, false},
		{"duplicate", []timedChange{a, b, c, c}, false},
		{"reordered", []timedChange{b, a, c}, false},
		{"wrong key", []timedChange{a, write(13, "a", 3, 8), c}, false},
		{"wrong previous revision", []timedChange{a, b, write(14, "a", 2, 9)}, false},
		{"wrong value", []timedChange{a, b, write(14, "a", 11, 7)}, false},
	} {
		watch := endedWatch([]timedChange{c, write(10, "before the watch", 1, 0), a, b}, test.events)
		if err := watch.verify(context.Background()); (err == nil) != test.ok {
			t.Errorf("%s: got %v", test.name, err)
		}
	}
}

func TestWatchDelayCountsFromTheIntendedSendTime(t *testing.T) {
	now, value := time.Now(), []byte("new")
	var writes []timedChange
	var events []*clientv3.Event
	for i, ago := range []time.Duration{3 * time.Hour, time.Hour} {
		revision := int64(11 + i)
		writes = append(writes, timedChange{change{revision, "a", revision - 1, crc32.ChecksumIEEE(value)}, now.Add(-ago)})
		events = append(events, &clientv3.Event{Kv: &mvccpb.KeyValue{Key: []byte("a"), ModRevision: revision, Value: value},
			PrevKv: &mvccpb.KeyValue{ModRevision: revision - 1, Value: []byte("old")}})
	}
	responses := make(chan clientv3.WatchResponse, 1)
	responses <- clientv3.WatchResponse{Events: events}
	close(responses)
	watch := endedWatch(writes, nil)
	if watch.receive(responses) == nil {
		t.Error("a closed watch was not reported")
	}
	if err := watch.verify(context.Background()); err != nil {
		t.Error(err)
	}
	if len(watch.delays) != 2 || watch.delays[1].Truncate(time.Hour) != time.Hour {
		t.Errorf("got delays %v, want an hour for the second write", watch.delays)
	}
}

package auth

import (
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"kvorum/tests/compat/peers"
)

func TestAWatchResumesAfterAuthEnable(t *testing.T) {
	p := startEmptyPair(t)
	m := kvorumOf(t, p)
	p.must(t, root, firstRequests()...)
	watchAs := func(user, password string) clientv3.WatchChan {
		client, err := clientv3.New(clientv3.Config{
			Endpoints: []string{m.Addr}, Username: user, Password: password, Logger: zap.NewNop(),
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { client.Close() })
		events := client.Watch(peers.WithTimeout(t), "k/1", clientv3.WithCreatedNotify())
		if created := <-events; !created.Created || created.Canceled {
			t.Fatalf("the watch of %q was not created: %v", user, created.Err())
		}
		return events
	}
	permitted := watchAs(reader, passwordOf(reader))
	forbidden := watchAs(writer, passwordOf(writer))
	anonymous := watchAs("", "")
	p.must(t, root, &pb.AuthEnableRequest{})
	p.login(t)

	// All streams are checked in one pass, so these cancellations show that the check has run.
	for want, events := range map[error]clientv3.WatchChan{
		rpctypes.ErrPermissionDenied: forbidden, rpctypes.ErrUserEmpty: anonymous,
	} {
		response := <-events
		if err := response.Err(); err == nil || !strings.Contains(err.Error(), want.Error()) {
			t.Errorf("a watch without permission got %v, want %v", err, want)
		}
	}
	p.must(t, root, put("k/1", 0))
	if response := <-permitted; len(response.Events) != 1 {
		t.Errorf("the permitted watch got %d events and the error %v", len(response.Events), response.Err())
	}
}

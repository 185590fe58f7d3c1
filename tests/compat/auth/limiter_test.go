package auth

import (
	"context"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

func TestTheCorrectPasswordIsAcceptedBesideAnOutdatedOne(t *testing.T) {
	const etcdctlDialTimeout = 2 * time.Second
	// The WAL is not synced, so that a busy disk does not count against the timeout.
	m := kvorumOf(t, startPair(t, "--unsafe-no-fsync"))
	login := func(ctx context.Context, password string) error {
		_, err := pb.NewAuthClient(m.conn).Authenticate(ctx, &pb.AuthenticateRequest{Name: reader, Password: password})
		return err
	}
	var attempts sync.WaitGroup
	defer attempts.Wait()
	ctx, stop := context.WithCancel(peers.WithTimeout(t))
	defer stop()
	attempts.Go(func() {
		for tick := time.Tick(100 * time.Millisecond); ctx.Err() == nil; <-tick {
			attempts.Go(func() { _ = login(ctx, "outdated") })
		}
	})
	peers.Eventually(t, func() string {
		if m.Logged("invalid authentication was requested") < 10 {
			return "fewer than ten logins have failed"
		}
		return ""
	})
	timed, cancel := context.WithTimeout(ctx, etcdctlDialTimeout)
	defer cancel()
	if err := login(timed, passwordOf(reader)); err != nil {
		t.Errorf("the correct password: %v", err)
	}
}

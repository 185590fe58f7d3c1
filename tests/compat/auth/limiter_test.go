package auth

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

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

func TestTheQueueOfThrottledLoginsIsBounded(t *testing.T) {
	const freeFailures, guessCount = 5, 1500
	// At the default cost, guesses arrive much faster than they are hashed.
	p := startEmptyPair(t, "--bcrypt-cost=10", "--log-level=error")
	m := kvorumOf(t, p)
	p.must(t, root, &pb.AuthUserAddRequest{Name: root, Password: passwordOf(root)},
		&pb.AuthUserGrantRoleRequest{User: root, Role: root}, &pb.AuthEnableRequest{})
	ctx, stop := context.WithCancel(peers.WithTimeout(t))
	defer stop()
	login := func(user, password string) error {
		_, err := pb.NewAuthClient(m.conn).Authenticate(ctx, &pb.AuthenticateRequest{Name: user, Password: password})
		return rpctypes.Error(err)
	}
	for _, user := range []string{root, reader} {
		for range freeFailures {
			_ = login(user, "outdated")
		}
	}
	rejected := make(chan struct{}, guessCount)
	for guess := range guessCount {
		go func() {
			if errors.Is(login(reader, strconv.Itoa(guess)), rpctypes.ErrTooManyRequests) {
				rejected <- struct{}{}
			}
		}()
	}
	select {
	case <-rejected:
	case <-ctx.Done():
		t.Fatalf("all %d guesses were queued", guessCount)
	}
	if err := login(root, passwordOf(root)); err != nil {
		t.Errorf("the correct password of another throttled user: %v", err)
	}
}

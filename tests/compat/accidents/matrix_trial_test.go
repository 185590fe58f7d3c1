package accidents

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"kvorum/tests/compat/alerts"
	"kvorum/tests/compat/peers"
)

const (
	// warmUpTime exceeds the 5 s for which members must be connected before they accept a removal.
	warmUpTime = 6 * time.Second
	faultTime  = 30 * time.Second

	rootUser, rootPassword = "root", "matrix"
)

// matrixTrial is one scenario on one server: a cluster of three members, and every kind of client
// on every route.
type matrixTrial struct {
	*procedureTrial
	scenario scenario
	victim   *member
	// witness is the healthy member that clients with one healthy endpoint use. It begins as a
	// follower, so that their requests are forwarded.
	witness *member
	token   string
	referee *clientv3.Client // Its endpoints are the healthy members.
	feed    feed
	ready   readiness
	cells   []*cell

	// ctx ends the clients and everything else in background.
	ctx        context.Context
	background sync.WaitGroup
	halfTime   chan struct{} // It is closed in the middle of the fault.

	mu         sync.Mutex
	violations []string
}

func newMatrixTrial(t *testing.T, s scenario, server subject) *matrixTrial {
	mt := &matrixTrial{scenario: s, halfTime: make(chan struct{}),
		procedureTrial: newProcedureTrial(t, procedure{size: 3}, server, alerts.Rules{})}
	// A JWT stays valid across restarts, so only the clients that have a password ever log in.
	key := filepath.Join(mt.rootFS.Root, "jwt-key")
	mt.must(os.WriteFile(key, []byte(rand.Text()+rand.Text()), 0o600))
	mt.flags = append([]string{"--bcrypt-cost=4", "--auth-token=jwt,sign-method=HS256,ttl=1h,priv-key=" + key},
		rareSnapshots...)
	t.Cleanup(mt.saveServerLogs)
	mt.setMembers(mt.newHost(), mt.newHost(), mt.newHost())
	mt.victim, mt.witness = mt.members[0], mt.members[2]
	if s.delaysSyncs {
		mt.victim.syncs = peers.SlowDisk(t)
	}
	mt.bringUp(mt.members...)
	mt.enableAuth()

	var cancel context.CancelFunc
	mt.ctx, cancel = context.WithCancel(context.Background())
	t.Cleanup(func() {
		cancel()
		mt.background.Wait()
		if t.Failed() { // The trial has ended without a measurement, which would have reported them.
			t.Logf("safety violations: %q", mt.violations)
		}
	})
	mt.referee = mt.connect(clientv3.Config{Token: mt.token, Endpoints: clientURLs(mt.others(mt.victim))})
	return mt
}

func (mt *matrixTrial) saveServerLogs() {
	for _, m := range mt.hosts {
		name := fmt.Sprint(mt.scenario, "_", mt.subject, "_", m, ".log")
		mt.must(os.WriteFile(filepath.Join(matrixDir, name), []byte(m.log.all()), 0o644))
	}
}

func clientURLs(members []*member) (urls []string) {
	for _, m := range members {
		urls = append(urls, m.clientURL())
	}
	return urls
}

// connect returns a client that lasts until the end of the trial.
func (mt *matrixTrial) connect(config clientv3.Config) *clientv3.Client {
	mt.Helper()
	config.Logger, config.DialTimeout = zap.NewNop(), *settleTimeout
	config.DialOptions = append(config.DialOptions, grpc.WithNoProxy())
	client, err := clientv3.New(config)
	mt.must(err)
	mt.Cleanup(func() { client.Close() })
	return client
}

// insist repeats a request of the test itself until it succeeds.
func (mt *matrixTrial) insist(what string, request func(context.Context) error) {
	mt.Helper()
	mt.await(what, func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 3*requestTimeout)
		defer cancel()
		return request(ctx)
	})
}

// enableAuth enables authentication, and gives the harness's connections the token of the root user.
func (mt *matrixTrial) enableAuth() {
	admin := mt.connect(clientv3.Config{Endpoints: []string{mt.witness.clientURL()}})
	mt.insist("a login", func(ctx context.Context) error {
		// A step fails if an earlier attempt has completed it.
		_, added := admin.UserAdd(ctx, rootUser, rootPassword)
		_, granted := admin.UserGrantRole(ctx, rootUser, "root")
		_, enabled := admin.AuthEnable(ctx)
		login, err := admin.Authenticate(ctx, rootUser, rootPassword)
		if err != nil {
			return errors.Join(added, granted, enabled, err)
		}
		mt.token = login.Token
		return nil
	})
	for _, m := range mt.members {
		m.conn = mt.connect(clientv3.Config{Token: mt.token, Endpoints: []string{m.clientURL()}}).ActiveConnection()
	}
	mt.awaitServing(mt.members...)
}

// plannedLeader returns the member that must lead when the fault begins.
func (mt *matrixTrial) plannedLeader() *member {
	if mt.scenario.role == asLeader {
		return mt.victim
	}
	return mt.others(mt.victim, mt.witness)[0]
}

func (mt *matrixTrial) placeLeader() {
	target := mt.plannedLeader()
	mt.await("the leadership of "+target.name, func() error {
		leader := mt.leader()
		if leader == target {
			return nil
		}
		_, err := call(pb.NewMaintenanceClient(leader.conn).MoveLeader, &pb.MoveLeaderRequest{TargetID: mt.id(target)})
		return errors.Join(fmt.Errorf("%s leads", leader), err)
	})
}

// violate records a violation of safety. It is thread-safe.
func (mt *matrixTrial) violate(c *cell, format string, args ...any) {
	mt.mu.Lock()
	defer mt.mu.Unlock()
	if text := c.name() + ": " + fmt.Sprintf(format, args...); !slices.Contains(mt.violations, text) {
		mt.violations = append(mt.violations, text)
	}
}

// measure inflicts the fault under load, and returns what the clients saw while it lasted.
func (mt *matrixTrial) measure() *measurement {
	mt.placeLeader()
	mt.startFeed()
	mt.startProbes()
	mt.startCells()
	mt.background.Go(mt.sendLoad)
	mt.letPass(warmUpTime)
	mt.placeLeader()
	mt.expectCellsServed()

	term := mt.term(mt.witness)
	mt.note("fault: %s", mt.scenario)
	from := time.Now()
	until := from.Add(faultTime)
	defer time.AfterFunc(faultTime/2, func() { close(mt.halfTime) }).Stop()
	struck := mt.scenario.inflict(mt)
	inflictTime := time.Since(from)
	if inflictTime > faultTime*2/3 {
		mt.Fatalf("inflicting the fault took %v, which leaves too little time to measure it", inflictTime)
	}
	mt.letPass(time.Until(until.Add(requestTimeout + loadInterval))) // The last requests end.

	result := &measurement{Cells: map[string]figures{}}
	for _, c := range mt.cells {
		result.Cells[c.name()] = c.figures(from, until)
	}
	effect, err := struck.verify()
	if err != nil {
		mt.Fatalf("the fault had no effect: %v", err)
	}
	result.Effect = fmt.Sprintf("%s Inflicting the fault took %.1f s, and the term rose by %d.", effect,
		inflictTime.Seconds(), mt.term(mt.witness)-term)
	if !mt.victim.running() {
		result.Effect += fmt.Sprintf(" The member exited with code %d.", mt.victim.exitCode)
	}

	mt.note("repairing")
	if struck.repair != nil {
		struck.repair()
	}
	ctx, cancel := context.WithTimeout(mt.ctx, *settleTimeout)
	defer cancel()
	for _, c := range mt.cells {
		if c.audit != nil && (c.route != onlyFaulty || mt.victim.running()) {
			c.audit(ctx)
		}
	}
	mt.mu.Lock()
	defer mt.mu.Unlock()
	result.Violations = slices.Clone(mt.violations)
	return result
}

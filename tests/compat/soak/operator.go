package soak

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

// taskTimeout allows for a snapshot transfer on an overloaded host.
const taskTimeout = 3 * time.Minute

// operator changes the cluster, one task at a time, and monitors it.
type operator struct {
	cluster  *cluster
	settings settings
	runCtx   context.Context
	onExit   func(*member) // It reports a guest that has exited by itself.
	restarts int
}

func (o *operator) start(a *activities) {
	tasks := []struct {
		name string
		run  func(context.Context) error
	}{
		{"guest member", o.hostGuest},
		{"leader transfer", o.transferLeadership},
		{"certificate renewal", o.renewCertificates},
		{"restart", o.restart},
		{"leader transfer", o.transferLeadership},
		{"backup progress", o.awaitBackup},
	}
	for _, task := range tasks {
		a.declare(task.name)
	}
	a.running.Go(func() {
		for i := 0; pause(a.ctx, o.settings.operatorInterval); i++ {
			task := tasks[i%len(tasks)]
			ctx, cancel := context.WithTimeout(a.ctx, taskTimeout)
			a.count(task.name, task.run(ctx))
			cancel()
		}
	})
	a.repeat("monitoring", 5*time.Second, monitor)
}

// transferLeadership makes the next of the three members the leader.
func (o *operator) transferLeadership(ctx context.Context) error {
	members := o.cluster.members
	return retry(ctx, func() error {
		var ids []uint64
		var leaderID uint64
		for _, m := range members {
			status := peers.Status(m.client)
			if status == nil {
				return fmt.Errorf("%s returns no status", m.Name)
			}
			ids, leaderID = append(ids, status.Header.MemberId), status.Leader
		}
		leader := slices.Index(ids, leaderID)
		if leader < 0 {
			return errors.New("none of the three members is the leader")
		}
		ctx, cancel := context.WithTimeout(ctx, operationTimeout)
		defer cancel()
		return errorOf(members[leader].client.MoveLeader(ctx, ids[(leader+1)%len(ids)]))
	})
}

// restart restarts m3, alternately after SIGKILL and SIGTERM.
func (o *operator) restart(ctx context.Context) error {
	m := o.cluster.members[len(agedMembers)]
	signal := []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM}[o.restarts%2]
	o.restarts++
	stopErr := m.stop(ctx, signal)
	m.start()
	defer m.serving.Store(true)
	return errors.Join(stopErr, m.awaitReady(ctx))
}

// hostGuest lets a new member join, waits until it serves, and removes it.
func (o *operator) hostGuest(ctx context.Context) error {
	guest := o.cluster.newGuest()
	guest.start()
	err := retry(ctx, func() error {
		entry, err := o.findMember(ctx, guest)
		if err != nil {
			return err
		}
		if entry == nil || entry.Name == "" || (entry.IsLearner && o.settings.awaitPromotion) {
			return fmt.Errorf("%s has not joined", guest.Name)
		}
		return errorOf(guest.fetch(ctx, http.MethodGet, "/livez", "", ""))
	})
	if guest.exitedByItself() {
		o.onExit(guest)
	}
	remove := func() error { return o.removeMember(guest) }
	err = errors.Join(err, retry(ctx, remove))
	guest.Kill()
	// A guest that timed out may have joined since. As a dead voter it would cost the cluster its
	// quorum at the next restart, so this removal has no deadline.
	return errors.Join(err, retry(o.runCtx, remove), os.RemoveAll(guest.dir()))
}

// findMember returns the member's entry in the member list, or nil.
func (o *operator) findMember(ctx context.Context, m *member) (*pb.Member, error) {
	list, err := o.cluster.members[0].client.MemberList(ctx)
	if err != nil {
		return nil, err
	}
	for _, entry := range list.Members {
		if slices.Contains(entry.PeerURLs, m.PeerURL) {
			return entry, nil
		}
	}
	return nil, nil
}

func (o *operator) removeMember(m *member) error {
	ctx, cancel := context.WithTimeout(o.runCtx, operationTimeout)
	defer cancel()
	entry, err := o.findMember(ctx, m)
	if entry == nil {
		return err
	}
	return errorOf(o.cluster.members[0].client.MemberRemove(ctx, entry.ID))
}

// renewCertificates replaces the keys and certificates of a random member, and waits until the
// member presents the new one to clients.
func (o *operator) renewCertificates(ctx context.Context) error {
	m := o.cluster.members[rand.IntN(len(o.cluster.members))]
	authority, server := o.cluster.authority, "members/"+m.Name+"/server"
	// The script is never interrupted, because that could leave a key without its certificate.
	script := exec.Command(filepath.Join(peers.SourceRoot(), "deploy", "certs", "kvorum-certs"),
		"--dir", authority.Dir, "renew", "--new-key", server, "members/"+m.Name+"/peer")
	script.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if output, err := script.CombinedOutput(); err != nil {
		return fmt.Errorf("kvorum-certs: %w: %s", err, output)
	}
	renewed, err := tls.LoadX509KeyPair(
		authority.Path(server+".pem"), authority.Path(server+"-key.pem"))
	if err != nil {
		return err
	}
	return retry(ctx, func() error {
		conn, err := (&tls.Dialer{Config: m.ClientTLS()}).DialContext(ctx, "tcp", m.Addr)
		if err != nil {
			return err
		}
		defer conn.Close()
		presented := conn.(*tls.Conn).ConnectionState().PeerCertificates[0]
		if !bytes.Equal(presented.Raw, renewed.Certificate[0]) {
			return fmt.Errorf("%s presents its old certificate", m.Name)
		}
		return nil
	})
}

// awaitBackup waits until the continuous backup contains the current revision.
func (o *operator) awaitBackup(ctx context.Context) error {
	now, err := o.cluster.members[0].client.Get(ctx, podPrefix)
	if err != nil {
		return err
	}
	return retry(ctx, func() error {
		for _, m := range o.cluster.members {
			metrics, err := m.scrape(ctx)
			if err == nil && metrics["kvorum_backup_revision"] >= float64(now.Header.Revision) {
				return nil
			}
		}
		return fmt.Errorf("the backup lacks revision %d", now.Header.Revision)
	})
}

// monitor sends the requests of probes, kvorumctl and the web console.
func monitor(ctx context.Context, m *member) error {
	login, err := m.client.Authenticate(ctx, rootUser, password)
	if err != nil {
		return err
	}
	var errs []error
	for _, route := range []string{"GET /health", "GET /version", "POST /v3/maintenance/status",
		"POST /v3/kvorum/describe", "POST /v3/kvorum/usage"} {
		method, path, _ := strings.Cut(route, " ")
		errs = append(errs, errorOf(m.fetch(ctx, method, path, login.Token, "{}")))
	}
	return errors.Join(errs...)
}

package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"kvorum/tests/compat/bench/certs"
	"kvorum/tests/compat/bench/confine"
	"kvorum/tests/compat/cluster/delay"
	"kvorum/tests/compat/slowdisk"
)

const (
	startTimeout = 2 * time.Minute
	stopTimeout  = time.Minute
)

// Server is one member on 127.0.0.1. Both kinds get the same flags.
type Server struct {
	name           string
	binary         string
	dir            string
	port           int           // for clients; the next one is for members
	initialCluster string        // names and URLs of all members
	joins          bool          // The member was added to a running cluster.
	slowStart      time.Duration // It replaces startTimeout if it is not 0.
	launched       func()        // It is called after the process has started, if it is not nil.
	cgroup         confine.Cgroup
	volume         confine.Volume // It holds the data directory, but not the log.
	quotaBytes     int64
	ownFlags       []string // further flags; those that etcd lacks only where kvorum runs alone
	env            []string // the whole environment
	secure         *certs.Set
	auth           bool // calls need a user
	authEnabled    bool // by now
	cmd            *exec.Cmd
	exited         chan error

	controlsSyncs bool // Each start sets disk.
	disk          *slowdisk.Disk
	peerProxy     *delay.Proxy // If it is not nil, peers connect through it.
}

func (s *Server) Addr() string { return fmt.Sprintf("127.0.0.1:%d", s.port) }

func (s *Server) peerURL() string {
	return fmt.Sprintf("%s127.0.0.1:%d", s.secure.Scheme(), s.port+1)
}

func (s *Server) advertisedPeerURL() string {
	if s.peerProxy == nil {
		return s.peerURL()
	}
	return s.secure.Scheme() + s.peerProxy.Addr
}

func (s *Server) flags() []string {
	client, peer := s.secure.Scheme()+s.Addr(), s.peerURL()
	state := "new"
	if s.joins {
		state = "existing"
	}
	return append(slices.Concat(s.secure.ServerFlags(), s.authFlags(), s.ownFlags),
		"--name="+s.name, "--data-dir="+s.dataDir(),
		"--listen-client-urls="+client, "--advertise-client-urls="+client,
		"--listen-peer-urls="+peer, "--initial-advertise-peer-urls="+s.advertisedPeerURL(),
		"--initial-cluster="+s.initialCluster, "--initial-cluster-state="+state,
		fmt.Sprintf("--quota-backend-bytes=%d", s.quotaBytes))
}

// Start starts the server on its directory and returns once it answered a linearizable read, with
// the time from one to the other.
func (s *Server) Start(ctx context.Context) (time.Duration, error) {
	begin := time.Now()
	if err := s.launch(); err != nil {
		return 0, err
	}
	err := s.awaitRead(ctx)
	return time.Since(begin), err
}

func (s *Server) launch() error {
	log, err := os.OpenFile(s.logPath(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	command := s.cgroup.Command(s.binary, s.flags()...)
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Env = append([]string{}, s.env...) // no ETCD_* of the user's
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	start, release := (*exec.Cmd).Start, func() {}
	if s.controlsSyncs {
		if s.disk, err = slowdisk.New(); err != nil {
			return err
		}
		start, release = s.disk.Start, s.disk.Close
	}
	if err := start(cmd); err != nil {
		release()
		return err
	}
	s.cmd, s.exited = cmd, make(chan error, 1)
	go func() {
		defer release()
		s.exited <- cmd.Wait()
	}()
	if s.launched != nil {
		s.launched()
	}
	return nil
}

func (s *Server) startTimeout() time.Duration { return cmp.Or(s.slowStart, startTimeout) }

func (s *Server) awaitRead(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.startTimeout())
	defer cancel()
	read := make(chan error, 1)
	go func() {
		client, err := s.Connect(ctx)
		if err == nil {
			defer client.Close()
			_, err = client.Get(ctx, "ready")
		}
		read <- err
	}()
	select {
	case err := <-read:
		if err != nil {
			return fmt.Errorf("%s does not respond: %w; see %s", s.binary, err, s.logPath())
		}
		return nil
	case <-s.exited:
		state := s.cmd.ProcessState
		s.cmd = nil
		return fmt.Errorf("%s exited during startup: %v; see %s", s.binary, state, s.logPath())
	}
}

// Connect returns a client that tries again at once where the default would wait for a second: it
// would measure its own waiting otherwise.
func (s *Server) Connect(ctx context.Context) (*clientv3.Client, error) {
	const retry = 2 * time.Millisecond
	eager := grpc.ConnectParams{
		Backoff:           backoff.Config{BaseDelay: retry, Multiplier: 1, MaxDelay: retry},
		MinConnectTimeout: startTimeout,
	}
	config := clientv3.Config{
		Context: ctx, Endpoints: []string{s.Addr()}, Logger: zap.NewNop(),
		DialOptions: []grpc.DialOption{grpc.WithConnectParams(eager)}, TLS: s.secure.ClientConfig(),
	}
	s.logIn(&config)
	return clientv3.New(config)
}

// Stop ends the server as a service manager does: by SIGTERM, and by SIGKILL if that does not help.
func (s *Server) Stop() error {
	if s.cmd == nil {
		return nil
	}
	defer func() { s.cmd = nil }()
	if err := s.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	select {
	case <-s.exited:
		return nil
	case <-time.After(stopTimeout):
		s.cmd.Process.Kill()
		<-s.exited
		return fmt.Errorf("%s did not stop within %v", s.binary, stopTimeout)
	}
}

// Kill ends the server at once, and returns when it is gone.
func (s *Server) Kill() {
	s.cmd.Process.Kill()
	<-s.exited
	s.cmd = nil
}

func (s *Server) dataDir() string { return filepath.Join(cmp.Or(string(s.volume), s.dir), "data") }

func (s *Server) logPath() string { return filepath.Join(s.dir, "log") }

// versionOf returns the line of --version that names the program itself; kvorum's first one is etcd's.
func versionOf(ctx context.Context, side side) (string, error) {
	output, err := exec.CommandContext(ctx, side.binary, "--version").Output()
	if err != nil {
		return "", fmt.Errorf("%s --version: %w", side.binary, err)
	}
	for line := range strings.Lines(string(output)) {
		if strings.HasPrefix(strings.ToLower(line), side.name) {
			return strings.TrimSpace(line), nil
		}
	}
	return "", fmt.Errorf("%s --version does not print %q", side.binary, side.name)
}

package peers

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/slowdisk"
)

// Program says what a member of a cluster runs.
type Program int

const (
	KvorumProgram Program = iota
	EtcdProgram
	Etcd36Program // the last of its minor release, as the next one
	Etcd35Program
	FormerKvorumProgram // a former release of the program under test
	Etcd34Program       // Debian 12's release. A test that needs it is skipped without it.
	// These patch releases are built when a test first needs them.
	Etcd3516Program // Debian 13's release, whose bbolt file has stale member records.
	Etcd3537Program
	Etcd368Program // It lacks the permission checks of 3.6.9 and 3.6.11.
)

func (p Program) binary(t testing.TB) string {
	t.Helper()
	switch p {
	case EtcdProgram:
		return Tool(t, "etcd")
	case Etcd36Program:
		return Former(t, "3.6")
	case Etcd35Program:
		return Former(t, "3.5")
	case Etcd34Program:
		return Former(t, "3.4")
	case Etcd3516Program:
		return Former(t, "3.5.16")
	case Etcd3537Program:
		return Former(t, "3.5.37")
	case Etcd368Program:
		return Former(t, "3.6.8")
	case FormerKvorumProgram:
		return FormerKvorum(t)
	}
	return Kvorum(t)
}

// clusterVersion is that of a cluster whose oldest member runs the program.
func (p Program) clusterVersion() string {
	switch p {
	case Etcd36Program, Etcd368Program:
		return "3.6.0"
	case Etcd35Program, Etcd3516Program, Etcd3537Program:
		return "3.5.0"
	case Etcd34Program:
		return "3.4.0"
	}
	return "3.7.0"
}

// Cluster is several members, each of either program.
type Cluster struct {
	Members []*Server // all there ever were, in the order they were named

	t     testing.TB
	site  func(member int) Site
	flags []string
}

// Site is where a member of a cluster runs; the zero Site is 127.0.0.1.
type Site struct {
	IP    string
	Enter []string // the command that runs another one where it has this IP; none if it has it here
	// Front returns the address that other members reach this one's by, if it is not its own.
	Front func(addr string) string
	// Flags are this member's alone, such as those that name its certificates.
	Flags []string
	// Clients are served with TLS if this is set: it is how this package's own connect. A function,
	// because files change.
	ClientTLS func() *tls.Config
	PeerTLS   bool     // Members reach each other with TLS.
	Listen    []string // further URLs that clients are served at
	// This package's clients log in with these, if there are any and the cluster asks for them.
	User, Password string
	// Disk controls the member's syncs, if it is not nil.
	Disk *slowdisk.Disk
}

// addresses returns where clients connect to, where the member listens for others, and where these
// connect to. The last two are URLs.
func (s Site) addresses(t testing.TB) (client, listen, peer string) {
	t.Helper()
	at := func() string {
		addr := freeAddr(t)
		if s.IP != "" {
			_, port, _ := strings.Cut(addr, ":")
			addr = s.IP + ":" + port
		}
		return addr
	}
	client, listen = at(), at()
	peer = listen
	if s.Front != nil {
		peer = s.Front(listen)
	}
	return client, scheme(s.PeerTLS) + listen, scheme(s.PeerTLS) + peer
}

func scheme(secure bool) string {
	if secure {
		return "https://"
	}
	return "http://"
}

// StartCluster starts one member of each program as a new cluster on 127.0.0.1 and returns when all
// serve. Every member, later ones too, gets the flags.
func StartCluster(t testing.TB, programs []Program, flags ...string) *Cluster {
	t.Helper()
	return StartClusterAt(t, func(int) Site { return Site{} }, programs, flags...)
}

// StartClusterAt is StartCluster with a site for each member, later ones too, counted from 0.
func StartClusterAt(
	t testing.TB, site func(member int) Site, programs []Program, flags ...string,
) *Cluster {
	t.Helper()
	c := NewClusterAt(t, site, programs, flags...)
	c.Start()
	return c
}

// NewClusterAt is StartClusterAt without the start.
func NewClusterAt(
	t testing.TB, site func(member int) Site, programs []Program, flags ...string,
) *Cluster {
	t.Helper()
	c := &Cluster{t: t, site: site, flags: append(flags, "--initial-cluster-token=compat")}
	for _, program := range programs {
		c.newMember(program)
	}
	for _, m := range c.Members {
		m.AddFlags("--initial-cluster=" + c.InitialCluster())
	}
	return c
}

// InitialCluster is the flag's value of a cluster of all these members.
func (c *Cluster) InitialCluster() string { return clusterList(c.Members) }

// Start starts all members and returns when all serve.
func (c *Cluster) Start() {
	c.t.Helper()
	for _, m := range c.Members {
		m.launch()
	}
	for _, m := range c.Members {
		m.waitReady()
	}
}

// NewMember returns a further member, not started; it has to be added to the cluster first. present
// are the members that the cluster has by then.
func (c *Cluster) NewMember(program Program, present ...*Server) *Server {
	c.t.Helper()
	m := c.newMember(program)
	m.JoinsExisting(present...)
	return m
}

// JoinsExisting has the next start, on an empty directory, be that of a member which a cluster of these
// others has added.
func (s *Server) JoinsExisting(present ...*Server) {
	list := clusterList(append(slices.Clone(present), s))
	s.AddFlags("--initial-cluster-state=existing", "--initial-cluster="+list)
}

func (c *Cluster) newMember(program Program) *Server {
	c.t.Helper()
	name := fmt.Sprintf("m%d", len(c.Members)+1)
	m := newServer(c.t, c.site(len(c.Members)), name, "", append([]string{"--name=" + name}, c.flags...))
	m.AddFlags("--initial-advertise-peer-urls=" + m.PeerURL)
	c.Members = append(c.Members, m)
	c.Run(m, program)
	return m
}

// Becomes has the next start run this program on the directory that another has used.
func (s *Server) Becomes(program Program) {
	s.t.Helper()
	s.Program, s.binary, s.clusterVersion = program, program.binary(s.t), program.clusterVersion()
}

// Run is Becomes for a member of several, whose oldest program decides the cluster's version.
func (c *Cluster) Run(m *Server, program Program) {
	c.t.Helper()
	m.Becomes(program)
	version := program.clusterVersion()
	for _, other := range c.Members {
		version = min(version, other.Program.clusterVersion())
	}
	for _, other := range c.Members {
		other.clusterVersion = version
	}
}

// ExpectClusterVersion makes the next start wait for this cluster version, instead of the version of
// the oldest member. Call it after Run.
func (s *Server) ExpectClusterVersion(version string) { s.clusterVersion = version }

func clusterList(members []*Server) string {
	var list []string
	for _, m := range members {
		list = append(list, m.Name+"="+m.PeerURL)
	}
	return strings.Join(list, ",")
}

// Client returns a connection to all of these members, which lasts as long as the test.
func (c *Cluster) Client(t testing.TB, members ...*Server) *clientv3.Client {
	t.Helper()
	var endpoints []string
	for _, m := range members {
		endpoints = append(endpoints, m.Addr)
	}
	return members[0].connect(t, endpoints...)
}

// Running says whether the process was started and has not been seen to end.
func (s *Server) Running() bool { return s.cmd != nil }

// Launch starts the process and does not wait for it to serve; WaitReady does.
func (s *Server) Launch() { s.t.Helper(); s.launch() }

// WaitReady returns when the server serves and has published its name and the cluster's version.
func (s *Server) WaitReady() { s.t.Helper(); s.waitReady() }

// Pause stops the process as it is, until Resume.
func (s *Server) Pause() {
	s.t.Helper()
	s.signal(syscall.SIGSTOP)
	AwaitStopped(s.cmd.Process.Pid)
}

// Resume lets a paused process go on.
func (s *Server) Resume() { s.t.Helper(); s.signal(syscall.SIGCONT) }

func (s *Server) signal(signal syscall.Signal) {
	s.t.Helper()
	if err := s.cmd.Process.Signal(signal); err != nil {
		s.t.Fatalf("%v to %s: %v", signal, s.Name, err)
	}
}

// Terminate sends SIGTERM unless the process has exited, and waits for its exit with any code.
func (s *Server) Terminate() {
	s.t.Helper()
	_ = s.cmd.Process.Signal(syscall.SIGTERM)
	s.WaitExit()
}

// WaitExit waits for the process to end by itself and returns its exit code.
func (s *Server) WaitExit() int {
	s.t.Helper()
	select {
	case <-s.exited:
		code := s.cmd.ProcessState.ExitCode()
		s.cmd = nil
		return code
	case <-time.After(startTimeout):
		s.t.Fatalf("%s does not end", s.Name)
		return 0
	}
}

// LoggedPart returns how often this is part of the server's log.
func (s *Server) LoggedPart(text string) int {
	s.logs.mu.Lock()
	defer s.logs.mu.Unlock()
	return strings.Count(s.logs.buf.String(), text)
}

// Logged returns how often a line of the server's log has this message.
func (s *Server) Logged(message string) int {
	return s.LoggedPart(fmt.Sprintf(`"msg":%q`, message))
}

// LastLine returns the last line of the server's log that has this in it, from there on.
func (s *Server) LastLine(text string) string {
	s.logs.mu.Lock()
	defer s.logs.mu.Unlock()
	all := s.logs.buf.String()
	line, _, _ := strings.Cut(all[max(0, strings.LastIndex(all, text)):], "\n")
	return line
}

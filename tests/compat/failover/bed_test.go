package failover

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"kvorum/tests/compat/cluster/delay"
	"kvorum/tests/compat/cluster/netns"
	"kvorum/tests/compat/peers"
)

func TestMain(m *testing.M) {
	// The namespace has no network to download from. A test that needs the program reports an error.
	_, _ = peers.KubernetesToolPath("kube-apiserver")
	peers.RunTestsOffline(func() int { return netns.Run(m) })
}

// A bed is a cluster with default timeouts, whose members either have their own hosts, or reach each other through
// proxies.
type bed struct {
	members []peers.Seat
	network *netns.Network
	proxies []*delay.Proxy
	setup   Setup // It lacks the survivors, which depend on the fault.
}

func startOnHosts(t *testing.T, programs []peers.Program) *bed {
	b := &bed{network: netns.New(t, len(programs))}
	site := func(i int) peers.Site { return peers.Site{IP: b.network.Hosts[i].IP, Enter: b.network.Hosts[i].Enter} }
	b.members = peers.Seats(t, peers.StartClusterAt(t, site, programs).Members...)
	return b
}

// startWithAuth starts three members on this host, and enables authentication with simple tokens.
func startWithAuth(t *testing.T) *bed {
	b := &bed{setup: Setup{User: "root", Password: "failover"}}
	site := func(int) peers.Site { return peers.Site{User: b.setup.User, Password: b.setup.Password} }
	cluster := peers.StartClusterAt(t, site, slices.Repeat([]peers.Program{peers.KvorumProgram}, 3), "--bcrypt-cost=4")
	admin := cluster.Members[0].Client(t)
	peers.MustValue(admin.UserAdd(peers.WithTimeout(t), b.setup.User, b.setup.Password))(t)
	peers.MustValue(admin.UserGrantRole(peers.WithTimeout(t), b.setup.User, "root"))(t)
	peers.MustValue(admin.AuthEnable(peers.WithTimeout(t)))(t)
	b.members = peers.Seats(t, cluster.Members...)
	return b
}

// The delay keeps proposals in flight, so that a broken connection loses some.
func startBehindProxies(t *testing.T, programs []peers.Program, roundTrip time.Duration) *bed {
	b := &bed{}
	front := func(addr string) string {
		proxy := delay.NewProxy(t, addr, roundTrip/2)
		b.proxies = append(b.proxies, proxy)
		return proxy.Addr
	}
	site := func(int) peers.Site { return peers.Site{Front: front} }
	b.members = peers.Seats(t, peers.StartClusterAt(t, site, programs).Members...)
	return b
}

// startAPIServer starts a kube-apiserver that uses all members but the first.
func (b *bed) startAPIServer(t *testing.T) {
	var urls []string
	for _, m := range b.members[1:] {
		urls = append(urls, m.URL())
	}
	dir, address := t.TempDir(), peers.FreeAddr(t)
	flags, token, err := peers.ConfigureKubeAPIServer(dir, address, strings.Join(urls, ","))
	peers.Must(t, err)
	log := peers.MustValue(os.Create(filepath.Join(dir, "log")))(t)
	defer log.Close()
	cmd := exec.Command(peers.KubernetesTool(t, "kube-apiserver"), flags...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	peers.Must(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	transport := &http.Transport{TLSClientConfig: peers.Trusting(filepath.Join(dir, "apiserver.crt")), ForceAttemptHTTP2: true}
	b.setup.APIServer = &APIServer{Client: &http.Client{Transport: transport}, URL: "https://" + address, Token: token}
	for _, path := range []string{"/readyz", "/api/v1/namespaces/default"} {
		peers.Eventually(t, func() string {
			if err := b.setup.APIServer.Send(peers.WithTimeout(t), http.MethodGet, path, ""); err != nil {
				output, _ := os.ReadFile(log.Name())
				return fmt.Sprintf("%v; the server log ends with %s", err, output[max(0, len(output)-1000):])
			}
			return ""
		})
	}
}

func (b *bed) transferTo(t *testing.T, member int) {
	target := b.members[member]
	peers.Eventually(t, func() string {
		leader := peers.LeaderAmong(t, b.members)
		if leader == target {
			return ""
		}
		status := peers.Status(target.Conn)
		if status == nil {
			return target.Name + " gives no status"
		}
		_, err := leader.Conn.MoveLeader(peers.WithTimeout(t), status.Header.MemberId)
		return fmt.Sprintf("%s leads, and the transfer to %s returned %v", leader.Name, target.Name, err)
	})
}

// A fault begins while the member `leader` leads. `repair` may be nil.
type fault struct {
	name           string
	sparesLeader   bool
	inject, repair func(t *testing.T, b *bed, leader int)
}

func restart(_ *testing.T, b *bed, leader int) { b.members[leader].Start() }

func isolate(_ *testing.T, b *bed, leader int) {
	hosts := b.network.Hosts
	b.network.Part(hosts[leader:leader+1], slices.Concat(hosts[:leader], hosts[leader+1:]))
}

var (
	exit = fault{name: "Exit", inject: func(_ *testing.T, b *bed, leader int) { b.members[leader].Stop() }, repair: restart}
	kill = fault{name: "Kill", inject: func(_ *testing.T, b *bed, leader int) { b.members[leader].Kill() }, repair: restart}

	freeze = fault{name: "Freeze",
		inject: func(_ *testing.T, b *bed, leader int) { b.members[leader].Pause() },
		repair: func(_ *testing.T, b *bed, leader int) { b.members[leader].Resume() }}
	partition = fault{name: "Partition", inject: isolate, repair: func(_ *testing.T, b *bed, _ int) { b.network.Heal() }}
	// The peers of a host without power receive no TCP reset.
	powerLoss = fault{name: "PowerLoss",
		inject: func(t *testing.T, b *bed, leader int) {
			isolate(t, b, leader)
			b.members[leader].Kill()
		},
		repair: func(t *testing.T, b *bed, leader int) {
			b.network.Heal()
			restart(t, b, leader)
		}}

	brokenConnections = fault{name: "BrokenConnections", sparesLeader: true, inject: func(_ *testing.T, b *bed, _ int) {
		for _, proxy := range b.proxies {
			proxy.Cut()
		}
	}}
)

func transfer(target int) fault {
	return fault{name: "Transfer", sparesLeader: true, inject: func(t *testing.T, b *bed, _ int) { b.transferTo(t, target) }}
}

// try injects and repairs a fault under load, and checks that every member has applied each write once.
func (b *bed) try(t *testing.T, f fault, leader int) *Trial {
	b.transferTo(t, leader)
	setup, all := b.setup, []string{}
	setup.EveryStep = true
	for i, m := range b.members {
		peers.MustValue(m.Conn.Get(peers.WithTimeout(t), "caught up"))(t)
		all = append(all, m.Addr)
		if i != leader || f.sparesLeader {
			setup.Survivors = append(setup.Survivors, m.Addr)
		}
	}
	injected := false
	trial, err := Run(t.Context(), setup, func() error {
		f.inject(t, b, leader)
		injected = true
		return nil
	})
	if injected && f.repair != nil {
		f.repair(t, b, leader)
	}
	peers.Must(t, err)
	peers.LeaderAmong(t, b.members)
	if err := trial.Verify(t.Context(), all); err != nil {
		t.Error(err)
	}
	return trial
}

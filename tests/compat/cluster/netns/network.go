package netns

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
)

// Network is a bridge with some hosts on it, and this process, which reaches them all, always.
type Network struct {
	Hosts []*Host

	t      testing.TB
	bridge string
}

// Host is a namespace with one address.
type Host struct {
	IP    string
	Enter []string // the command that runs another one here

	mac    string
	holder *exec.Cmd // a process that does nothing but be there
}

// nobody is the hardware address that what crosses a cut link is sent to.
const nobody = "02:00:00:ff:ff:ff"

var networks atomic.Int32

// New returns a network of so many hosts, which lasts as long as the test. It skips the test where
// there can be none.
func New(t testing.TB, hosts int) *Network {
	t.Helper()
	if why := os.Getenv(insideEnv); why != ready {
		t.Skipf("this machine lets us make no network: %s", why)
	}
	number := networks.Add(1)
	bridge := fmt.Sprintf("net%d", number)
	n := &Network{t: t, bridge: bridge}
	subnet := fmt.Sprintf("10.%d.%d", 77+number/256, number%256)
	ip(t, nil, "link add name "+bridge+" type bridge", "link set "+bridge+" up",
		fmt.Sprintf("addr add %s.254/24 dev %s", subnet, bridge))
	t.Cleanup(func() { ip(t, nil, "link delete "+bridge) })
	for i := range hosts {
		h := &Host{
			IP:     fmt.Sprintf("%s.%d", subnet, i+1),
			mac:    fmt.Sprintf("02:00:00:77:%02x:%02x", number%256, i+1),
			holder: hold(t),
		}
		h.Enter = []string{"nsenter", fmt.Sprintf("--net=/proc/%d/ns/net", h.holder.Process.Pid), "--"}
		port := fmt.Sprintf("n%dh%d", number, i+1)
		ip(t, nil,
			fmt.Sprintf("link add name %s type veth peer name eth0 address %s netns %d", port, h.mac,
				h.holder.Process.Pid),
			"link set "+port+" master "+bridge+" up")
		ip(t, h, "link set lo up", "link set eth0 up", "addr add "+h.IP+"/24 dev eth0")
		n.Hosts = append(n.Hosts, h)
	}
	n.Heal()
	return n
}

// Mirror also gives each host the address of its counterpart in another network, as when VMs are
// cloned into an isolated network. The hosts of the two networks still cannot reach each other.
func (n *Network) Mirror(original *Network) {
	n.t.Helper()
	for i, h := range n.Hosts {
		ip(n.t, h, "addr add "+original.Hosts[i].IP+"/24 dev eth0")
	}
}

// hold starts a process in a new namespace, which it keeps from going away.
func hold(t testing.TB) *exec.Cmd {
	t.Helper()
	cmd := exec.Command("cat")
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL,
	}
	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatalf("a network namespace: %v", err)
	}
	t.Cleanup(func() {
		stdin.(io.Closer).Close()
		cmd.Wait()
	})
	return cmd
}

// Cut loses all that these hosts send to those, from now on. Packets of the others still arrive.
func (n *Network) Cut(from, to []*Host) {
	n.t.Helper()
	for _, h := range from {
		var lines []string
		for _, other := range to {
			lines = append(lines, neighbour(other, nobody))
		}
		ip(n.t, h, lines...)
	}
}

// Part cuts all links between these hosts and those, in both directions.
func (n *Network) Part(some, others []*Host) {
	n.t.Helper()
	n.Cut(some, others)
	n.Cut(others, some)
}

// Heal makes every link whole.
func (n *Network) Heal() {
	n.t.Helper()
	for _, h := range n.Hosts {
		var lines []string
		for _, other := range n.Hosts {
			if other != h {
				lines = append(lines, neighbour(other, other.mac))
			}
		}
		ip(n.t, h, lines...)
	}
}

// neighbour is a command that fixes which hardware address a host is sent to.
func neighbour(h *Host, mac string) string {
	return fmt.Sprintf("neigh replace %s lladdr %s dev eth0 nud permanent", h.IP, mac)
}

// ip runs commands of ip's in a host, or in this process's own namespace.
func ip(t testing.TB, at *Host, commands ...string) {
	t.Helper()
	args := []string{"ip", "-batch", "-"}
	if at != nil {
		args = append(append([]string(nil), at.Enter...), args...)
	}
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("ip: %v\n%s\n%s", err, out, strings.Join(commands, "\n"))
	}
}

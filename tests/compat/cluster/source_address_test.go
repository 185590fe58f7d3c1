package cluster

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kvorum/tests/compat/cluster/netns"
	"kvorum/tests/compat/peers"
)

// multihomed is three hosts with mTLS, each with an IPv4 address, an IPv6 address and a name for each.
type multihomed struct {
	*peers.Cluster

	hosts      []*netns.Host
	hostsFiles []string
	authority  *peers.Authority
}

func ipv6Of(member int) string { return fmt.Sprintf("fd00::%d", member+1) }

// newMultihomed does not start the members. A peer certificate is valid only for the advertised host.
func newMultihomed(t *testing.T, p programs, advertised func(int, *netns.Host) string) *multihomed {
	t.Helper()
	m := &multihomed{hosts: netns.New(t, 3).Hosts, authority: peers.NewAuthority(t)}
	var names strings.Builder
	for i, h := range m.hosts {
		fmt.Fprintf(&names, "%s m%d.v4.test\n%s m%d.v6.test\n", h.IP, i+1, ipv6Of(i), i+1)
		m.ip(t, i, "addr add "+ipv6Of(i)+"/64 dev eth0 nodad")
		m.authority.Run("renew", fmt.Sprintf("members/m%d/server=%s", i+1, h.IP),
			fmt.Sprintf("members/m%d/peer=%s", i+1, advertised(i, h)))
		m.hostsFiles = append(m.hostsFiles, filepath.Join(t.TempDir(), "hosts"))
	}
	for i := range m.hosts {
		m.setNames(t, i, names.String())
	}
	m.Cluster = peers.NewClusterAt(t, func(i int) peers.Site {
		site, h := m.authority.Site(i), m.hosts[i]
		site.IP = h.IP
		site.Enter = slices.Concat(h.Enter, []string{
			"unshare", "--mount", "sh", "-c", `mount --bind "$0" /etc/hosts && exec "$@"`, m.hostsFiles[i],
		})
		site.Front = func(addr string) string {
			_, port, _ := strings.Cut(addr, ":")
			return net.JoinHostPort(advertised(i, h), port)
		}
		return site
	}, p)
	for _, s := range m.Members {
		s.AddFlags("--listen-peer-urls=https://[::]" + s.PeerURL[strings.LastIndex(s.PeerURL, ":"):])
	}
	return m
}

func (m *multihomed) setNames(t *testing.T, member int, text string) {
	t.Helper()
	if err := os.WriteFile(m.hostsFiles[member], []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func (m *multihomed) ip(t *testing.T, member int, commands ...string) {
	t.Helper()
	args := slices.Concat(m.hosts[member].Enter, []string{"ip", "-batch", "-"})
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("ip %q: %v\n%s", commands, err, out)
	}
}

// addSecondAddresses makes the kernel prefer new addresses, and returns the IPv4 one.
func (m *multihomed) addSecondAddresses(t *testing.T, member int) string {
	t.Helper()
	first := m.hosts[member].IP
	subnet := first[:strings.LastIndex(first, ".")]
	v4, v6 := fmt.Sprintf("%s.%d", subnet, 101+member), ipv6Of(100+member)
	m.ip(t, member, "addr add "+v4+"/24 dev eth0", "route add "+subnet+".0/25 dev eth0 src "+v4,
		"addr add "+v6+"/64 dev eth0 nodad")
	// An IPv6 address is tentative for a moment, even without duplicate address detection.
	peers.Eventually(t, func() string {
		args := slices.Concat(m.hosts[member].Enter, strings.Fields("ip route add fd00::/112 dev eth0 src "+v6))
		out, _ := exec.Command(args[0], args[1:]...).CombinedOutput()
		return string(out)
	})
	return v4
}

func (m *multihomed) status(t *testing.T) string {
	t.Helper()
	dir := m.authority.Path("clients/root")
	// The exit code tells the severity of the findings.
	out, _ := exec.CommandContext(peers.WithTimeout(t), filepath.Join(filepath.Dir(peers.Kvorum(t)), "kvorumctl"),
		"status", "--endpoints="+m.Members[0].URL(), "--cacert="+dir+"/ca.pem", "--cert="+dir+"/client.pem",
		"--key="+dir+"/client-key.pem").CombinedOutput()
	return string(out)
}

func byIPv4(_ int, h *netns.Host) string { return h.IP }
func byName(i int, _ *netns.Host) string { return fmt.Sprintf("m%d.v4.test", i+1) }

func TestASecondAddressDoesNotSplitTheCluster(t *testing.T) {
	ours := programs{ourProgram, ourProgram, ourProgram}
	for name, c := range map[string]struct {
		programs   programs
		advertised func(int, *netns.Host) string
	}{
		"IPv4":       {ours, byIPv4},
		"IPv6":       {ours, func(i int, _ *netns.Host) string { return ipv6Of(i) }},
		"NameOfIPv4": {ours, byName},
		"NameOfIPv6": {ours, func(i int, _ *netns.Host) string { return fmt.Sprintf("m%d.v6.test", i+1) }},
		"Etcd":       {programs{ourProgram, etcd, etcd}, byName},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMultihomed(t, c.programs, c.advertised)
			m.Start()
			for i, s := range m.Members {
				if s.Program == ourProgram {
					m.addSecondAddresses(t, i)
				}
			}
			expectNoRejection := func(s *peers.Server) {
				for _, text := range []string{"certificate is valid for", "does not match any"} {
					if s.LoggedPart(text) > 0 {
						t.Errorf("%s: %s", s.Name, s.LastLine(text))
					}
				}
			}
			for _, s := range m.Members {
				expectNoRejection(s)
				s.Stop()
				s.Start()
			}
			putAtAll(t, m.Cluster, "restarted", m.Members...)
			for _, s := range m.Members {
				// A stopping etcd also rejects valid addresses, because it cancels its lookups. Our
				// member then tries its other address once.
				if s.Program == ourProgram {
					expectNoRejection(s)
				}
			}
		})
	}
}

// The third member resolves its own name to a local address that its peers do not know. They have no
// route to it, or reject it.
func TestAUselessSourceAddressIsGivenUp(t *testing.T) {
	for _, routed := range []bool{false, true} {
		t.Run(fmt.Sprint("Routed=", routed), func(t *testing.T) {
			m := newMultihomed(t, programs{ourProgram, ourProgram, ourProgram}, byName)
			m.ip(t, 2, "addr add 192.0.2.3/32 dev lo")
			if routed {
				m.ip(t, 0, "route add 192.0.2.3 via "+m.hosts[2].IP)
				m.ip(t, 1, "route add 192.0.2.3 via "+m.hosts[2].IP)
			}
			m.setNames(t, 2,
				fmt.Sprintf("%s m1.v4.test\n%s m2.v4.test\n192.0.2.3 m3.v4.test\n", m.hosts[0].IP, m.hosts[1].IP))
			m.Start()
			putAtAll(t, m.Cluster, "started", m.Members...)
		})
	}
}

func TestStatusNamesARejectedSourceAddress(t *testing.T) {
	m := newMultihomed(t, programs{ourProgram, ourProgram, ourProgram}, byIPv4)
	m.Start()
	third := m.Members[2]
	third.Stop()
	second := m.addSecondAddresses(t, 2)
	third.AddFlags("--feature-gates=SetMemberLocalAddr=false")
	third.Launch()
	want := fmt.Sprintf(`connects from %s, for which its certificate "CN=m3" is not valid`, second)
	peers.Eventually(t, func() string {
		if text := m.status(t); !strings.Contains(text, want) {
			return text
		}
		return ""
	})
	t.Log(m.status(t))
	m.authority.Run("renew", "members/m3/peer="+m.hosts[2].IP+","+second)
	third.WaitReady()
	peers.Eventually(t, func() string {
		if text := m.status(t); strings.Contains(text, want) {
			return text
		}
		return ""
	})
}

package healing

import (
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/net/dns/dnsmessage"

	"kvorum/tests/compat/cluster/netns"
	"kvorum/tests/compat/peers"
)

const srvName = "_etcd-server._tcp.cluster.test."

// nameServer serves the SRV records of some members, in the network namespace of the tests.
type nameServer struct {
	ports atomic.Pointer[[]uint16]
	site  peers.Site // Members at this site use the server.
}

func startNameServer(t *testing.T) *nameServer {
	netns.New(t, 0) // Skips the test if it has no namespace of its own.
	conn, err := net.ListenPacket("udp", "127.0.0.1:53")
	peers.Must(t, err)
	t.Cleanup(func() { conn.Close() })
	config := filepath.Join(t.TempDir(), "resolv.conf")
	peers.Must(t, os.WriteFile(config, []byte("nameserver 127.0.0.1\n"), 0o644))
	s := &nameServer{site: peers.Site{Enter: []string{
		"unshare", "--mount", "sh", "-c", `mount --bind "$0" /etc/resolv.conf && exec "$@"`, config,
	}}}
	s.list()
	go func() {
		for buffer := make([]byte, 1500); ; {
			size, client, err := conn.ReadFrom(buffer)
			if err != nil {
				return
			}
			if response, err := s.respond(buffer[:size]); err == nil {
				conn.WriteTo(response, client)
			}
		}
	}()
	return s
}

func (s *nameServer) list(members ...*member) {
	var ports []uint16
	for _, m := range members {
		ports = append(ports, netip.MustParseAddrPort(strings.TrimPrefix(m.PeerURL, "http://")).Port())
	}
	s.ports.Store(&ports)
}

func (s *nameServer) respond(query []byte) ([]byte, error) {
	var message dnsmessage.Message
	if err := message.Unpack(query); err != nil {
		return nil, err
	}
	message.Response, message.Authoritative, message.Additionals = true, true, nil
	for _, question := range message.Questions {
		if question.Name.String() != srvName {
			message.RCode = dnsmessage.RCodeNameError
			continue
		}
		for _, port := range *s.ports.Load() {
			message.Answers = append(message.Answers, dnsmessage.Resource{
				Header: dnsmessage.ResourceHeader{Name: question.Name, Class: question.Class},
				Body:   &dnsmessage.SRVResource{Port: port, Target: dnsmessage.MustNewName("localhost.")},
			})
		}
	}
	return message.Pack()
}

func TestDNSMustListTheExpectedSize(t *testing.T) {
	t.Parallel()
	dns := startNameServer(t)
	c := newClusterAt(t, func(int) peers.Site { return dns.site }, kvorums(3),
		"--auto-join", "--auto-join-insecure", "--discovery-srv=cluster.test")
	for _, m := range c.members {
		m.AddFlags("--initial-cluster=")
	}
	first := c.members[0]
	first.Launch()
	if code := first.WaitExit(); code != 1 || first.LoggedPart("requires --auto-join-expect") == 0 {
		t.Fatalf("without an expected size, the member exited with code %d: %s", code, first.LastLine(`"msg"`))
	}

	dns.list(c.members[:2]...)
	for _, m := range c.members {
		m.AddFlags("--auto-join-expect=3")
		m.Launch()
	}
	first.awaitWaiting("wrong_size")
	consistently(t, silence/2, serving(c.members...))
	dns.list(c.members...)
	awaitVoters(t, c.members...)
}

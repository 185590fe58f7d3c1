package kvorumctl

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"testing"

	"kvorum/tests/compat/peers"
)

// A forwarder passes TCP connections to members, like `ssh -L` or a load balancer.
type forwarder struct {
	addr string

	mutex    sync.Mutex
	received bytes.Buffer
}

// forward sends the connections to the members in a random order, in which each member occurs once
// before any occurs again. With one member, it is a forwarded port.
func forward(t *testing.T, members ...*peers.Server) *forwarder {
	return balance(t, func() []string {
		var addrs []string
		for _, i := range rand.Perm(len(members)) {
			addrs = append(addrs, members[i].Addr)
		}
		return addrs
	})
}

// roundRobin sends the connections to `addrs` in turn, beginning with the first.
func roundRobin(t *testing.T, addrs ...string) *forwarder {
	return balance(t, func() []string { return addrs })
}

// balance sends one connection to each address of `round`, and then calls it again.
func balance(t *testing.T, round func() []string) *forwarder {
	listener := peers.MustValue(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { listener.Close() })
	f := &forwarder{addr: listener.Addr().String()}
	go func() {
		for {
			for _, addr := range round() {
				client, err := listener.Accept()
				if err != nil {
					return
				}
				go f.serve(client, addr)
			}
		}
	}()
	return f
}

func (f *forwarder) serve(client net.Conn, addr string) {
	defer client.Close()
	member, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	go func() {
		io.Copy(member, io.TeeReader(client, f))
		member.Close()
	}()
	io.Copy(client, member)
}

// Write records bytes that a client has sent.
func (f *forwarder) Write(data []byte) (int, error) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	return f.received.Write(data)
}

func (f *forwarder) hasReceived(text string) bool {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	return bytes.Contains(f.received.Bytes(), []byte(text))
}

func (f *forwarder) flag() string { return "--endpoints=" + f.addr }

// silentAddr returns an address that accepts connections and never responds.
func silentAddr(t *testing.T) string {
	listener := peers.MustValue(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { listener.Close() })
	return listener.Addr().String()
}

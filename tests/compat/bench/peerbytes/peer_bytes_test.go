package peerbytes

import (
	"io"
	"net"
	"os"
	"testing"
)

func TestPeerBytesCountBothDirectionsButNotTheClientPort(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	connect := func() (dialed, accepted net.Conn) {
		listener, err := net.Listen("tcp4", "127.0.0.1:0")
		check(err)
		defer listener.Close()
		dialed, err = net.Dial("tcp4", listener.Addr().String())
		check(err)
		accepted, err = listener.Accept()
		check(err)
		t.Cleanup(func() { dialed.Close(); accepted.Close() })
		return dialed, accepted
	}
	send := func(from, to net.Conn, bytes int) {
		_, err := from.Write(make([]byte, bytes))
		check(err)
		_, err = io.ReadFull(to, make([]byte, bytes))
		check(err)
	}
	client, clientPort := connect()
	dialed, accepted := connect()
	count := func(pid int) uint64 {
		counter := Start(pid, clientPort.LocalAddr().(*net.TCPAddr).Port)
		check(counter.Stop())
		return counter.Total()
	}
	before := count(os.Getpid())
	send(client, clientPort, 4000)
	send(dialed, accepted, 300)
	send(accepted, dialed, 20)
	if got := count(os.Getpid()) - before; got != 320 {
		t.Errorf("counted %d bytes, want 320", got)
	}
}

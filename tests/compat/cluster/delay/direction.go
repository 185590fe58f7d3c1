package delay

import (
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// Direction is the traffic of all connections of a Proxy in one direction.
type Direction struct {
	received atomic.Int64
	gate     sync.RWMutex
}

// Received returns the number of bytes that the proxy has read from senders, delivered or not.
func (d *Direction) Received() int64 { return d.received.Load() }

// Hold stops delivery until release is called or the test ends. Senders block when the buffers are
// full, as they do when the receiving process is frozen.
func (d *Direction) Hold(t testing.TB) (release func()) {
	d.gate.Lock()
	release = sync.OnceFunc(d.gate.Unlock)
	t.Cleanup(release)
	return release
}

func (d *Direction) waitWhileHeld() {
	d.gate.RLock()
	defer d.gate.RUnlock()
}

const (
	// A pacer that was woken late catches up by at most this much.
	maxPacerLag = 50 * time.Millisecond
	// Without this limit the kernel would accept megabytes ahead of the pacer.
	pacedSocketBytes = 256 << 10
)

// pacer limits the rate at which a connection is read.
type pacer struct {
	rate int       // bytes per second; 0 is unlimited
	idle time.Time // when the bytes read so far have been transmitted
}

func newPacer(conn net.Conn, rate int) *pacer {
	if rate > 0 {
		conn.(*net.TCPConn).SetReadBuffer(pacedSocketBytes)
	}
	return &pacer{rate: rate}
}

// wait blocks for the transmission time of n bytes.
func (p *pacer) wait(n int) {
	if p.rate == 0 {
		return
	}
	if earliest := time.Now().Add(-maxPacerLag); p.idle.Before(earliest) {
		p.idle = earliest
	}
	p.idle = p.idle.Add(time.Duration(n) * time.Second / time.Duration(p.rate))
	<-time.After(time.Until(p.idle))
}

// Package delay makes a distance between programs on one machine: connections through a Proxy are as
// slow as the way to a far place. A proxy can also limit the bandwidth, or hold one direction.
package delay

import (
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"time"
)

const (
	// pieceBytes is how much travels together; so much is read at once.
	pieceBytes = 64 << 10

	// piecesUnderWay bounds what a connection has between its ends in one direction. If there is more,
	// the sender has to wait, as for a window.
	piecesUnderWay = 256
)

// Proxy takes connections and passes on what they bring, either way.
type Proxy struct {
	Addr  string // what to connect to
	Close func() // It closes the listener and all connections.

	Requests, Responses Direction // towards the server, and towards its clients

	to    string
	delay time.Duration // of each direction
	rate  int           // bytes per second of each connection and direction; 0 is unlimited

	mu     sync.Mutex
	open   map[net.Conn]bool
	closed bool
}

// NewProxy takes connections for another address until the test ends, and delays what passes by so
// much in each direction.
func NewProxy(t testing.TB, to string, delay time.Duration) *Proxy {
	t.Helper()
	return NewLimitedProxy(t, to, delay, 0)
}

// NewLimitedProxy is NewProxy with a bandwidth limit in bytes per second. The limit applies to
// reading, so a fast sender sees TCP backpressure.
func NewLimitedProxy(t testing.TB, to string, delay time.Duration, rate int) *Proxy {
	t.Helper()
	p, err := Listen(to, delay, rate)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	return p
}

// Listen is NewLimitedProxy for use outside of tests. The caller must call Close.
func Listen(to string, delay time.Duration, rate int) (*Proxy, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	p := &Proxy{Addr: listener.Addr().String(), to: to, delay: delay, rate: rate, open: map[net.Conn]bool{}}
	var running sync.WaitGroup
	running.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			running.Go(func() { p.serve(conn) })
		}
	})
	p.Close = func() {
		listener.Close()
		p.closeAll()
		running.Wait()
	}
	return p, nil
}

// serve joins a connection to one of its own to the other side, until either ends.
func (p *Proxy) serve(near net.Conn) {
	defer near.Close()
	far, err := net.Dial("tcp", p.to)
	if err != nil {
		return
	}
	defer far.Close()
	if !p.keep(near, far) {
		return
	}
	defer p.forget(near, far)
	var ways sync.WaitGroup
	ways.Go(func() { p.carry(near, far, &p.Requests) })
	ways.Go(func() { p.carry(far, near, &p.Responses) })
	ways.Wait()
}

// keep notes connections that the end of the test is to close. It says whether there is time left.
func (p *Proxy) keep(conns ...net.Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range conns {
		p.open[c] = true
	}
	return !p.closed
}

func (p *Proxy) forget(conns ...net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range conns {
		delete(p.open, c)
	}
}

func (p *Proxy) closeAll() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.Cut()
}

// Cut closes the current connections. The proxy still accepts new ones.
func (p *Proxy) Cut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.open {
		c.Close()
	}
}

// piece is some bytes on their way, or the end of all bytes.
type piece struct {
	due   time.Time
	bytes []byte
	end   error
}

// carry brings what from sends to the other, with the delay, until it ends.
func (p *Proxy) carry(from, to net.Conn, direction *Direction) {
	way := make(chan piece, piecesUnderWay)
	gone := make(chan struct{})
	go func() {
		defer close(gone)
		deliver(way, to, direction)
	}()
	buffer := make([]byte, pieceBytes)
	limit := newPacer(from, p.rate)
	for {
		n, err := from.Read(buffer)
		direction.received.Add(int64(n))
		limit.wait(n)
		way <- piece{due: time.Now().Add(p.delay), bytes: append([]byte(nil), buffer[:n]...), end: err}
		if err != nil {
			<-gone
			return
		}
	}
}

// deliver writes each piece when it is due.
func deliver(way <-chan piece, to net.Conn, direction *Direction) {
	var clock timer
	defer clock.close()
	for next := range way {
		if err := clock.waitUntil(next.due); err != nil {
			panic(err) // Delivering early would falsify the test.
		}
		direction.waitWhileHeld()
		// A write fails if the receiver has closed. The opposite direction reports that to the
		// sender, after the data that is still in flight.
		to.Write(next.bytes)
		switch {
		case errors.Is(next.end, io.EOF):
			to.(*net.TCPConn).CloseWrite()
			return
		case next.end != nil:
			to.Close()
			return
		}
	}
}

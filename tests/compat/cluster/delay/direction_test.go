package delay

import (
	"io"
	"testing"
	"time"
)

func TestBandwidthIsLimited(t *testing.T) {
	const size, rate = 1 << 20, 4 << 20
	conn := dial(t, NewLimitedProxy(t, echo(t), 0, rate).Addr)
	start := time.Now()
	go conn.Write(make([]byte, size))
	if _, err := io.CopyN(io.Discard, conn, size); err != nil {
		t.Fatal(err)
	}
	if took := time.Since(start); took < size*time.Second/rate-maxPacerLag {
		t.Errorf("%d bytes took only %v", size, took)
	}
}

func TestHeldDataArrivesAfterRelease(t *testing.T) {
	proxy := NewProxy(t, echo(t), 0)
	conn := dial(t, proxy.Addr)
	release := proxy.Responses.Hold(t)
	conn.Write([]byte("x"))
	conn.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
	if n, _ := conn.Read(make([]byte, 1)); n != 0 {
		t.Fatal("a held response was delivered")
	}
	release()
	conn.SetReadDeadline(time.Time{})
	if _, err := conn.Read(make([]byte, 1)); err != nil || proxy.Responses.Received() != 1 {
		t.Errorf("after the release: %d bytes, %v", proxy.Responses.Received(), err)
	}
}

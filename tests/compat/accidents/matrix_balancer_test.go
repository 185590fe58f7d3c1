package accidents

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"
)

// The balancer notices an unready member after about 6 s, and a ready one within 2 s.
const (
	probeInterval = 2 * time.Second
	probeTimeout  = time.Second
	probeFailures = 3
)

// readiness holds the number of consecutive failures of each member's /readyz.
type readiness map[*member]*atomic.Int32

func (mt *matrixTrial) startProbes() {
	mt.ready = readiness{}
	for _, m := range mt.members {
		failures := new(atomic.Int32)
		mt.ready[m] = failures
		mt.background.Go(func() {
			for range ticks(mt.ctx, probeInterval) {
				if code, _ := get(m, "/readyz", probeTimeout); code == http.StatusOK {
					failures.Store(0)
				} else {
					failures.Add(1)
				}
			}
		})
	}
}

// newBalancer returns the URL of a TCP balancer for one client. Like a Kubernetes Service, it never
// closes an established connection. Its rotation is unlucky: the first two connections go to the
// victim, unless that is unready or refuses them.
func (mt *matrixTrial) newBalancer() string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	mt.must(err)
	context.AfterFunc(mt.ctx, func() { listener.Close() })
	rotation := append([]*member{mt.victim}, mt.members...)
	next := 0
	dialBackend := func() net.Conn {
		for range rotation {
			m := rotation[next%len(rotation)]
			next++
			if mt.ready[m].Load() >= probeFailures {
				continue
			}
			if backend, err := net.DialTimeout("tcp", m.host.IP+":2379", probeTimeout); err == nil {
				return backend
			}
		}
		return nil
	}
	mt.background.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			if backend := dialBackend(); backend != nil {
				go relay(client, backend)
				go relay(backend, client)
			} else {
				client.Close()
			}
		}
	})
	return "http://" + listener.Addr().String()
}

// relay copies one direction of a connection until its sender closes it.
func relay(from, to net.Conn) {
	defer to.Close()
	io.Copy(to, from) // An error ends the connection, as the end of the data does.
}

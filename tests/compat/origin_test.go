package compat

import (
	"net/http"
	"strings"
	"testing"

	"github.com/gorilla/websocket"

	"kvorum/tests/compat/peers"
)

// statusesFor returns the status of a put and of a WebSocket handshake with these headers.
func statusesFor(t *testing.T, s *peers.Server, host, origin string) [2]int {
	t.Helper()
	request := peers.MustValue(http.NewRequestWithContext(peers.WithTimeout(t), http.MethodPost,
		"http://"+s.Addr+"/v3/kv/put", strings.NewReader(`{"key":"aw=="}`)))(t)
	request.Host = host
	request.Header.Set("Origin", origin)
	put := peers.MustValue(gatewayClient.Do(request))(t)
	put.Body.Close()
	socket, handshake, err := websocket.DefaultDialer.Dial("ws://"+s.Addr+"/v3/watch",
		http.Header{"Host": {host}, "Origin": {origin}})
	if handshake == nil {
		t.Fatal(err)
	}
	if err == nil {
		socket.Close()
	}
	return [2]int{put.StatusCode, handshake.StatusCode}
}

// Unlike etcd, kvorum serves only its own web pages and those that --cors lists.
func TestOriginsOfWebPages(t *testing.T) {
	served, foreign, rebound := [2]int{200, 101}, [2]int{403, 403}, [2]int{421, 421}
	standard := peers.StartKvorum(t, "--advertise-client-urls=http://m1.example:2379")
	listing := peers.StartKvorum(t, "--cors=https://app.example:443")
	open := peers.StartKvorum(t, "--cors=*")
	for _, c := range []struct {
		host, origin string
		want         [3][2]int
	}{
		{"localhost:2379", "http://localhost:2379", [3][2]int{served, served, served}},
		{"localhost:2379", "http://localhost/", [3][2]int{served, served, served}},
		{"localhost:2379", "http://other.example", [3][2]int{foreign, foreign, served}},
		{"localhost:2379", "https://app.example", [3][2]int{foreign, served, served}},
		{"app.example", "https://app.example", [3][2]int{rebound, served, served}},
		{"m1.example:2379", "http://m1.example:2379", [3][2]int{served, rebound, served}},
	} {
		for i, s := range []*peers.Server{standard, listing, open} {
			if got := statusesFor(t, s, c.host, c.origin); got != c.want[i] {
				t.Errorf("member %d, Host %s, Origin %s: got %v, want %v", i, c.host, c.origin, got, c.want[i])
			}
		}
	}
}

package kvorumctl

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"kvorum/tests/compat/peers"
)

// A console is a running `kvorumctl console`, and a session in it like that of a page.
type console struct {
	t         *testing.T
	cmd       *exec.Cmd
	links     *json.Decoder
	origin    string
	Session   string
	User      string
	Endpoints []string
}

func startConsole(t *testing.T, args ...string) *console {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), kvorumctlPath(t),
		slices.Concat([]string{"console", "-w", "json"}, longTimeouts, args)...)
	cmd.Env, cmd.Stderr = []string{}, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	c := &console{t: t, cmd: cmd, links: json.NewDecoder(peers.MustValue(cmd.StdoutPipe())(t))}
	peers.Must(t, cmd.Start())
	t.Cleanup(func() { cmd.Wait() })
	opened := c.send("POST", "/ui/session", c.nextToken())
	opened.expect(t, 200, "session")
	peers.Must(t, json.Unmarshal([]byte(opened.body), c))
	return c
}

// nextToken reads the next printed link, and returns the request body that opens its session.
func (c *console) nextToken() string {
	c.t.Helper()
	var link struct{ URL string }
	peers.Must(c.t, c.links.Decode(&link))
	origin, token, _ := strings.Cut(link.URL, "/ui/#token=")
	c.origin = origin
	return fmt.Sprintf(`{"token":%q}`, token)
}

// stop checks that the signal ends the process with exit code 0, well before any RPC times out.
func (c *console) stop(signal os.Signal) {
	c.t.Helper()
	peers.Must(c.t, c.cmd.Process.Signal(signal))
	timer := time.AfterFunc(10*time.Second, func() { c.cmd.Process.Kill() })
	defer timer.Stop()
	peers.Must(c.t, c.cmd.Wait())
}

// open starts a request of the session. Each header has the form "Name: value".
func (c *console) open(ctx context.Context, method, path, body string, headers ...string,
) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, c.origin+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("X-Console-Session", c.Session)
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		request.Header.Set(name, value)
	}
	request.Host = request.Header.Get("Host")
	return http.DefaultClient.Do(request)
}

type reply struct {
	status int
	body   string
	header http.Header
}

func (c *console) send(method, path, body string, headers ...string) reply {
	c.t.Helper()
	response := peers.MustValue(c.open(peers.WithTimeout(c.t), method, path, body, headers...))(c.t)
	defer response.Body.Close()
	return reply{response.StatusCode, string(peers.MustValue(io.ReadAll(response.Body))(c.t)), response.Header}
}

func to(m *peers.Server) string { return "X-Console-Endpoint: " + m.URL() }

// call performs the RPC at /v3/`path` on member `m`.
func (c *console) call(m *peers.Server, path, body string, headers ...string) reply {
	c.t.Helper()
	return c.send("POST", "/v3/"+path, body, append(headers, to(m))...)
}

func (r reply) mismatch(status int, part string) string {
	if r.status == status && strings.Contains(r.body, part) {
		return ""
	}
	return fmt.Sprintf("got %d %.300s, want %d and %q", r.status, r.body, status, part)
}

func (r reply) expect(t *testing.T, status int, part string) {
	t.Helper()
	if mismatch := r.mismatch(status, part); mismatch != "" {
		t.Fatal(mismatch)
	}
}

// await repeats an RPC until its response has the status and contains `part`.
func (c *console) await(m *peers.Server, path, body string, status int, part string) {
	c.t.Helper()
	peers.Eventually(c.t, func() string { return c.call(m, path, body).mismatch(status, part) })
}

// A watch is an open /v3/watch response.
type watch struct {
	t     *testing.T
	body  io.Closer
	lines *bufio.Reader
}

// watchKey watches the key "k", and returns after the first line, which must contain `first`.
func (c *console) watchKey(m *peers.Server, first string) watch {
	c.t.Helper()
	response := peers.MustValue(c.open(c.t.Context(), "POST", "/v3/watch", watchRequest, to(m)))(c.t)
	w := watch{c.t, response.Body, bufio.NewReader(response.Body)}
	w.expect(first)
	return w
}

func (w watch) expect(part string) {
	w.t.Helper()
	timer := time.AfterFunc(peers.CallTimeout, func() { w.body.Close() })
	defer timer.Stop()
	if line, err := w.lines.ReadString('\n'); !strings.Contains(line, part) {
		w.t.Fatalf("got the line %q (%v), want %q", line, err, part)
	}
}

// awaitWatchers waits until member `m` has this many watchers.
func (c *console) awaitWatchers(m *peers.Server, count int) {
	c.t.Helper()
	peers.Eventually(c.t, func() string {
		return c.send("GET", "/metrics", "", to(m)).
			mismatch(200, fmt.Sprintf("\netcd_debugging_mvcc_watcher_total %d\n", count))
	})
}

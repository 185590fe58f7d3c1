package tls

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"kvorum/tests/compat/peers"
)

// Everything that clients speak goes to one port: gRPC, and HTTP of both versions. The answers are
// equal to the reference's.
func TestProtocolsOnTheClientPort(t *testing.T) {
	a := newAuthority(t)
	both := peers.StartBothAt(t, a.Site(0), "--cors=*") // This is the default only in etcd.
	t.Run("Negotiation", func(t *testing.T) { negotiation(t, a, both) })
	t.Run("GRPC", func(t *testing.T) { grpcClients(t, a, both) })
	t.Run("HTTP", func(t *testing.T) { httpClients(t, a, both) })
	t.Run("Curl", func(t *testing.T) { curlClients(t, a, both) })
	t.Run("Prometheus", func(t *testing.T) { prometheus(t, a, both) })
}

// negotiation looks at which protocol is picked of those that are offered.
func negotiation(t *testing.T, a *authority, both [2]*peers.Server) {
	for _, c := range []struct {
		offered []string
		picked  string
	}{
		{nil, ""}, {[]string{"h2"}, "h2"}, {[]string{"http/1.1"}, ""},
		{[]string{"h2", "http/1.1"}, "h2"}, {[]string{"http/1.1", "h2"}, "h2"}, {[]string{"spdy/3", "h2"}, "h2"},
	} {
		for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
			for _, s := range both {
				config := until(version, a.Client("root")())
				config.NextProtos, config.ServerName = c.offered, "127.0.0.1"
				conn, err := tls.DialWithDialer(&net.Dialer{Timeout: peers.CallTimeout}, "tcp", s.Addr, config)
				if err != nil {
					t.Errorf("%s, offered %q: %v", s.Name, c.offered, err)
					continue
				}
				state := conn.ConnectionState()
				conn.Close()
				if state.NegotiatedProtocol != c.picked || state.Version != version {
					t.Errorf("%s, offered %q: picks %q, TLS %x", s.Name, c.offered, state.NegotiatedProtocol, state.Version)
				}
			}
		}
	}
}

// grpcClients write, read and watch; those of other languages offer more than "h2".
func grpcClients(t *testing.T, a *authority, both [2]*peers.Server) {
	for _, offered := range [][]string{{"h2"}, {"h2", "http/1.1"}, {"http/1.1", "h2"}} {
		for _, s := range both {
			config := a.Client("root")()
			config.NextProtos = offered
			client, err := clientv3.New(clientv3.Config{Endpoints: []string{s.Addr}, TLS: config, Logger: zap.NewNop()})
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			answer, err := client.Put(peers.WithTimeout(t), "offered", strings.Join(offered, " "))
			if err != nil {
				t.Errorf("%s, offered %q: %v", s.Name, offered, err)
				continue
			}
			// More than one record, and more than a window of HTTP/2.
			large := strings.Repeat("large ", 200_000)
			if _, err := client.Put(peers.WithTimeout(t), "large", large); err != nil {
				t.Errorf("%s, offered %q: %v", s.Name, offered, err)
			}
			read, err := client.Get(peers.WithTimeout(t), "large")
			if err != nil || len(read.Kvs) != 1 || string(read.Kvs[0].Value) != large {
				t.Errorf("%s, offered %q: what was written does not come back: %v", s.Name, offered, err)
			}
			events := <-client.Watch(peers.WithTimeout(t), "offered", clientv3.WithRev(answer.Header.Revision))
			if len(events.Events) == 0 || string(events.Events[0].Kv.Value) != strings.Join(offered, " ") {
				t.Errorf("%s, offered %q: watched %v", s.Name, offered, events)
			}
		}
	}
}

// request is one over HTTP; with a body it is a POST.
type request struct{ path, body string }

var requests = []request{
	{"/health", ""}, {"/health?serializable=true", ""}, {"/livez", ""}, {"/readyz?verbose", ""}, {"/version", ""},
	{"/metrics", ""}, {"/none", ""}, {"/v3/kv/put", `{"key":"aHR0cA==","value":"eA=="}`},
	{"/v3/kv/range", `{"key":"aHR0cA=="}`}, {"/v3/kv/range", `{"key":`},
}

// httpAnswer is what is compared of an answer.
type httpAnswer struct {
	proto, status string
	header        http.Header
	body          string
}

func httpClients(t *testing.T, a *authority, both [2]*peers.Server) {
	for version, configure := range map[string]func(*http.Transport){
		"HTTP/2.0": func(tr *http.Transport) { tr.ForceAttemptHTTP2 = true },
		"HTTP/1.1": func(tr *http.Transport) { tr.TLSNextProto = map[string]func(string, *tls.Conn) http.RoundTripper{} },
	} {
		for _, r := range requests {
			var answers [2]httpAnswer
			for i, s := range both {
				transport := &http.Transport{TLSClientConfig: a.Client("root")()}
				configure(transport)
				answers[i] = ask(t, &http.Client{Transport: transport, Timeout: peers.CallTimeout}, s, r, nil)
				transport.CloseIdleConnections()
				if answers[i].proto != version {
					t.Errorf("%s %s: %s at %s", version, r.path, answers[i].proto, s.Name)
				}
			}
			if !reflect.DeepEqual(answers[0], answers[1]) {
				t.Errorf("%s %s: the reference answers\n%v, kvorum\n%v", version, r.path, answers[0], answers[1])
			}
		}
	}
}

var (
	memberFields = regexp.MustCompile(`"(revision|raft_term|create_revision|mod_revision|version)":"\d+"`)
	checkLines   = regexp.MustCompile(`(?m)^\[\+\].* ok\n`) // in no order
)

func ask(t *testing.T, client *http.Client, s *peers.Server, r request, header http.Header) httpAnswer {
	t.Helper()
	method, body := http.MethodGet, io.Reader(nil)
	if r.body != "" {
		method, body = http.MethodPost, strings.NewReader(r.body)
	}
	req, err := http.NewRequestWithContext(peers.WithTimeout(t), method, s.URL()+r.path, body)
	if err != nil {
		t.Fatal(err)
	}
	req.Header = header.Clone()
	if req.Header == nil {
		req.Header = http.Header{}
	}
	answer, err := client.Do(req)
	if err != nil {
		t.Errorf("%s: %s: %v", s.Name, r.path, err)
		return httpAnswer{}
	}
	defer answer.Body.Close()
	content, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Errorf("%s: %s: %v", s.Name, r.path, err)
	}
	answer.Header.Del("Date")
	// Only kvorum identifies its build.
	answer.Header.Del("X-Kvorum-Version")
	answer.Header.Del("X-Kvorum-Commit")
	for name := range answer.Header {
		// On ports with TLS the reference's gateway passes on what its HTTP handlers add to gRPC's.
		if strings.HasPrefix(name, "Grpc-Metadata-") && name != "Grpc-Metadata-Content-Type" {
			answer.Header.Del(name)
		}
	}
	text := memberFields.ReplaceAllString(string(content), `"$1":"N"`)
	if checks := checkLines.FindAllString(text, -1); checks != nil {
		slices.Sort(checks)
		text = strings.Join(checks, "") + checkLines.ReplaceAllString(text, "")
	}
	if strings.HasPrefix(r.path, "/v3/") { // Go's JSON has blanks at some times
		answer.Header.Del("Content-Length")
		text = strings.ReplaceAll(text, `, "`, `,"`)
	}
	if strings.HasPrefix(r.path, "/metrics") {
		answer.Header.Del("Content-Length")
		// How names would be escaped that need it; kvorum has none.
		kind, _, _ := strings.Cut(answer.Header.Get("Content-Type"), "; escaping=")
		answer.Header.Set("Content-Type", kind)
		text = fmt.Sprint("a leader: ", strings.Contains(text, "\netcd_server_has_leader 1\n"))
	}
	return httpAnswer{answer.Proto, answer.Status, answer.Header, text}
}

func curlClients(t *testing.T, a *authority, both [2]*peers.Server) {
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("no curl; Go's clients of both versions stand for it")
	}
	for _, version := range []string{"--http1.1", "--http2"} {
		for _, r := range requests {
			var answers [2]string
			for i, s := range both {
				answers[i] = curl(t, a, s, version, r)
			}
			digits := strings.TrimSuffix(strings.TrimPrefix(version, "--http"), ".0")
			if answers[0] != answers[1] || !strings.HasPrefix(answers[1], digits+" ") {
				t.Errorf("curl %s %s: the reference answers\n%s, kvorum\n%s", version, r.path, answers[0], answers[1])
			}
		}
	}
}

func curl(t *testing.T, a *authority, s *peers.Server, version string, r request) string {
	t.Helper()
	dir := a.Path("clients/root")
	args := []string{
		version, "--silent", "--show-error", "--cacert", dir + "/ca.pem", "--cert", dir + "/client.pem",
		"--key", dir + "/client-key.pem", "--write-out", "%{stderr}%{http_version} %{response_code} %{content_type}",
	}
	if r.body != "" {
		args = append(args, "--data", r.body)
	}
	cmd := exec.CommandContext(peers.WithTimeout(t), "curl", append(args, s.URL()+r.path)...)
	var body, said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &body, &said
	if err := cmd.Run(); err != nil || body.Len() == 0 {
		t.Errorf("%s: curl %s: %v, %d bytes\n%s", s.Name, version, err, body.Len(), &said)
	}
	return said.String()
}

// prometheus asks as that does, on a connection that it keeps.
func prometheus(t *testing.T, a *authority, both [2]*peers.Server) {
	header := http.Header{
		"User-Agent": {"Prometheus/3.5.0"}, "X-Prometheus-Scrape-Timeout-Seconds": {"10"},
		"Accept": {"application/openmetrics-text;version=1.0.0;escaping=allow-utf-8;q=0.6," +
			"application/openmetrics-text;version=0.0.1;q=0.5," +
			"text/plain;version=1.0.0;escaping=allow-utf-8;q=0.4,text/plain;version=0.0.4;q=0.3,*/*;q=0.2"},
	}
	for _, path := range []string{"/metrics", "/health", "/version"} {
		var answers [2]httpAnswer
		for i, s := range both {
			transport := &http.Transport{TLSClientConfig: a.Client("root")(), ForceAttemptHTTP2: true}
			client := &http.Client{Transport: transport, Timeout: peers.CallTimeout}
			for range 3 {
				answers[i] = ask(t, client, s, request{path: path}, header)
			}
			transport.CloseIdleConnections()
		}
		if !reflect.DeepEqual(answers[0], answers[1]) {
			t.Errorf("%s: the reference answers\n%v, kvorum\n%v", path, answers[0], answers[1])
		}
	}
}

// One address can serve both, in plain text and with TLS, whoever comes.
func TestPlainTextAndTLSOnOnePort(t *testing.T) {
	a := newAuthority(t)
	for name, start := range map[string]func(testing.TB, peers.Site, ...string) *peers.Server{
		"Reference": peers.StartReferenceAt, "Kvorum": peers.StartKvorumAt,
	} {
		t.Run(name, func(t *testing.T) {
			addr := peers.FreeAddr(t)
			site := a.Site(0)
			site.Listen = []string{"http://" + addr, "https://" + addr}
			start(t, site)
			for i, config := range []*tls.Config{nil, a.Client("root")()} {
				url := []string{"http://", "https://"}[i] + addr
				mustGet(t, url+"/version", config)
				client, err := clientv3.New(clientv3.Config{Endpoints: []string{url}, TLS: config, Logger: zap.NewNop()})
				if err != nil {
					t.Fatal(err)
				}
				defer client.Close()
				if _, err := client.Put(peers.WithTimeout(t), url, "x"); err != nil {
					t.Errorf("%s: %v", url, err)
				}
			}
		})
	}
}

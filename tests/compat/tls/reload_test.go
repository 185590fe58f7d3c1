package tls

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

// kvorumctlPath returns the kvorumctl beside the server under test.
func kvorumctlPath(t testing.TB) string {
	t.Helper()
	return filepath.Join(filepath.Dir(peers.Kvorum(t)), "kvorumctl")
}

// fetch requests the path on a new connection, and fails the test unless the status is 200.
func fetch(t testing.TB, s *peers.Server, path string) string {
	t.Helper()
	transport := &http.Transport{TLSClientConfig: s.ClientTLS(), DisableKeepAlives: true}
	client := http.Client{Timeout: peers.CallTimeout, Transport: transport}
	response, err := client.Get(s.URL() + path)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s, %v", path, response.Status, err)
	}
	return string(body)
}

// A member keeps serving with its previous files, and reports the failure until it is repaired.
func TestUnusableFilesAreReported(t *testing.T) {
	if peers.OriginalUnderTest(t) {
		t.Skip("etcd does not keep its previous key pair")
	}
	a := newAuthority(t)
	s := peers.StartKvorumAt(t, a.Site(0))
	for _, c := range []struct{ emptied, kind, reported string }{
		{"server-key.pem", "key_pair", "server.pem"},
		{"ca.pem", "ca_bundle", "ca.pem"},
	} {
		file, reported := a.Path("members/m1/"+c.emptied), a.Path("members/m1/"+c.reported)
		expectFailing := func(failing bool) {
			t.Helper()
			fetch(t, s, "/readyz")
			series := fmt.Sprintf("kvorum_tls_reload_failing{kind=%q,path=%q} ", c.kind, reported)
			// The peer port shares the CA file, and notices a change only at its next poll.
			peers.Eventually(t, func() string {
				metrics := s.MetricsText(t)
				if !strings.Contains(metrics, series) || strings.Contains(metrics, series+"1") != failing {
					return fmt.Sprintf("%s does not show failing=%v", series, failing)
				}
				return ""
			})
			status, _ := run(t, kvorumctlPath(t), append(a.ctlArgs("root", s), "status", "-w=json")...)
			if strings.Contains(status, "tls-reload-failing") != failing {
				t.Errorf("%s, failing=%v: the status is\n%s", c.emptied, failing, status)
			}
		}
		if err := os.Rename(file, file+".away"); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		expectFailing(true)
		if err := os.Rename(file+".away", file); err != nil {
			t.Fatal(err)
		}
		expectFailing(false)
	}
	if s.Logged("failed to reload a TLS file") == 0 {
		t.Error("the failure was not logged")
	}
}

package tls

import (
	"crypto/tls"
	"crypto/x509/pkix"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"kvorum/tests/compat/peers"
)

// connectGRPC writes a key, and keeps its connection until it is closed.
func connectGRPC(t *testing.T, s *peers.Server, config *tls.Config) *clientv3.Client {
	t.Helper()
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{s.Addr}, TLS: config, Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	if err := put(client, "k"); err != nil {
		t.Fatal(err)
	}
	return client
}

// connectJSON reads a key, and keeps its connection until CloseIdleConnections.
func connectJSON(t *testing.T, s *peers.Server, config *tls.Config) *http.Client {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: config}}
	t.Cleanup(client.CloseIdleConnections)
	response, err := client.Post(s.URL()+"/v3/kv/range", "application/json", strings.NewReader(`{"key":"aw=="}`))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if body, err := io.ReadAll(response.Body); err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s: %v", response.Status, body, err)
	}
	return client
}

// awaitStatus waits until the output of `kvorumctl status` has the text so many times, and returns it.
func (a *authority) awaitStatus(t *testing.T, c *peers.Cluster, text string, times int) string {
	t.Helper()
	var out string
	peers.Eventually(t, func() string {
		// The exit code tells the severity of the findings.
		out, _ = run(t, filepath.Join(filepath.Dir(peers.Kvorum(t)), "kvorumctl"),
			append(a.ctlArgs("root", c.Members...), "status")...)
		if !strings.Contains(out, "leader") || strings.Count(out, text) != times {
			return out
		}
		return ""
	})
	return out
}

func TestStatusNamesClientsThatNeedANewCertificate(t *testing.T) {
	a := newAuthority(t)
	c := peers.StartClusterAt(t, a.Site, []peers.Program{ourProgram, ourProgram, ourProgram})
	s := c.Members[0]
	due := template("")
	due.Subject = pkix.Name{Organization: []string{"kvorum"}, OrganizationalUnit: []string{"patroni"}}
	due.NotAfter = time.Now().Add(72 * time.Hour)
	patroni := connectJSON(t, s, a.withPair(a.sign(due)))
	api := connectGRPC(t, s, a.withPair(a.sign(template("api"))))
	a.awaitStatus(t, c, `"OU=patroni,O=kvorum" of the client at 127.0.0.1 expires at `+
		due.NotAfter.UTC().Format(time.RFC3339), 1)

	a.Run("new-ca")
	a.Run("renew", "--all")
	const retiring = "depends on a CA that is being retired"
	a.awaitStatus(t, c, `"CN=api" of the client at 127.0.0.1 `+retiring, 1)
	t.Log(a.awaitStatus(t, c, `"OU=patroni,O=kvorum" of the client at 127.0.0.1 `+retiring, 1))
	metrics := s.Metrics(t)
	if metrics.Sum("kvorum_remote_certificate_problem", "CN=api") != 1 ||
		metrics.Sum("kvorum_remote_certificate_problem", "certificate_expiring") != 1 {
		t.Errorf("the metrics lack a client:\n%s", s.MetricsText(t))
	}

	api.Close()
	patroni.CloseIdleConnections()
	connectGRPC(t, s, a.withPair(a.sign(template("api"))))
	a.awaitStatus(t, c, "CN=api", 0)
	a.awaitStatus(t, c, "patroni", 0)
	// The peers' connections also predate the rotation.
	a.awaitStatus(t, c, `"CN=m`, 0)
}

func TestSlowRequestsNameTheirClient(t *testing.T) {
	a := newAuthority(t)
	s := peers.StartKvorumAt(t, a.Site(0), "--client-cert-auth", "--warning-apply-duration=1ns",
		"--warning-unary-request-duration=1ns")
	client := s.Client(t)
	expect := func(key, user string) {
		t.Helper()
		if err := put(client, key); err != nil {
			t.Fatal(err)
		}
		if _, err := client.Get(peers.WithTimeout(t), key); err != nil {
			t.Fatal(err)
		}
		peers.Eventually(t, func() string {
			named := 0
			for line := range strings.Lines(string(s.WholeLog())) {
				if strings.Contains(line, key) && strings.Contains(line, `"user":"`+user+`","certificate":"root"`) &&
					!strings.Contains(line, `"msg":"trace"`) {
					named++
				}
			}
			if named != 4 { // Both messages, for the write and for the read.
				return "not four lines name the client of " + key
			}
			return ""
		})
	}
	expect("before-auth", "")
	for _, command := range []string{"user add root --no-password", "user grant-role root root", "auth enable"} {
		a.ctl(t, []*peers.Server{s}, strings.Fields(command)...)
	}
	expect("after-auth", "root")
}

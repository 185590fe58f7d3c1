package kvorumctl

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

func TestDescribeOverJSON(t *testing.T) {
	t.Parallel()
	m := peers.StartKvorum(t, "--bcrypt-cost=4", "--auto-compaction-retention=1h")
	fetch := func(method, path, token string) string {
		request := peers.MustValue(http.NewRequestWithContext(peers.WithTimeout(t), method, m.URL()+path, nil))(t)
		if token != "" {
			request.Header.Set("Authorization", token)
		}
		response := peers.MustValue(http.DefaultClient.Do(request))(t)
		defer response.Body.Close()
		return string(peers.MustValue(io.ReadAll(response.Body))(t))
	}
	expect := func(token, part string) {
		t.Helper()
		if body := fetch("POST", "/v3/kvorum/describe", token); !strings.Contains(body, part) {
			t.Errorf("want %s in %s", part, body)
		}
	}
	const series = `grpc_service="kvorumpb.Diagnostics"`

	if strings.Contains(fetch("GET", "/metrics", ""), series) {
		t.Error("the service has metrics before its first RPC")
	}
	expect("", `"auto_compaction":true`)
	if !strings.Contains(fetch("GET", "/metrics", ""), series) {
		t.Error("the service has no metrics after its first RPC")
	}

	enableAuth(t, m)
	expect("", "etcdserver: user name is empty")
	expect("wrong", "etcdserver: invalid auth token")
	expect(peers.MustValue(m.Client(t).Authenticate(peers.WithTimeout(t), "guest", "se:cret"))(t).Token, `"commit":`)
}

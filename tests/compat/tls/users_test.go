package tls

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc/metadata"

	"kvorum/tests/compat/peers"
)

// With --client-cert-auth a certificate's common name is a user's, over gRPC. The gateway, which cannot
// pass it on, refuses such a certificate, and knows users by their tokens.
func TestUsersByCertificate(t *testing.T) {
	a := newAuthority(t)
	a.Run("client", "guest", "stranger")
	both := peers.StartBothAt(t, a.Site(0), "--client-cert-auth", "--bcrypt-cost=4")
	for _, s := range both {
		usersOfCertificates(t, s.Client(t))
	}
	nameless := a.withPair(a.sign(template("")))
	named := a.Client("root")()
	before := gatewayAnswers(t, both, named, "")
	if !strings.HasPrefix(before[0], "200 ") {
		t.Errorf("without authentication the gateway answers a named certificate %q", before[0])
	}
	for _, s := range both {
		if _, err := s.Client(t).AuthEnable(peers.WithTimeout(t)); err != nil {
			t.Fatalf("%s: %v", s.Name, err)
		}
	}
	t.Run("GRPC", func(t *testing.T) { usersOverGRPC(t, a, both) })
	t.Run("ProxiedByAGateway", func(t *testing.T) {
		ctx := metadata.AppendToOutgoingContext(peers.WithTimeout(t), "grpcgateway-accept", "*/*")
		for _, s := range both {
			if _, err := s.Client(t).Get(ctx, "g"); fmt.Sprint(err) != "etcdserver: user name is empty" {
				t.Errorf("%s responds to a proxied request with %v", s.Name, err)
			}
		}
	})
	t.Run("Gateway", func(t *testing.T) {
		for _, said := range gatewayAnswers(t, both, named, "") {
			if !strings.HasPrefix(said, "400 Bad Request: CommonName of client sending a request against gateway") {
				t.Errorf("a named certificate is answered %q", said)
			}
		}
		for _, said := range gatewayAnswers(t, both, nameless, "") {
			if !strings.Contains(said, "etcdserver: user name is empty") {
				t.Errorf("a nameless certificate is answered %q", said)
			}
		}
		// Without this header the original takes the caller for the user that its own certificate names.
		said := gatewayAnswer(t, both[1], nameless, "", "")
		if !strings.Contains(said, "etcdserver: user name is empty") && !peers.OriginalUnderTest(t) {
			t.Errorf("a nameless certificate that accepts nothing is answered %q", said)
		}
		for _, said := range gatewayAnswers(t, both, nameless, "worker") {
			if !strings.HasPrefix(said, "200 ") {
				t.Errorf("a user with a token is answered %q", said)
			}
		}
	})
}

// usersOfCertificates makes root, a guest that has no password, and a worker that has no certificate.
// The last two may do as they like with the key "g".
func usersOfCertificates(t *testing.T, c *clientv3.Client) {
	t.Helper()
	ctx := peers.WithTimeout(t)
	for i, step := range []func() error{
		func() error { _, err := c.UserAdd(ctx, "root", "pw"); return err },
		func() error { _, err := c.UserGrantRole(ctx, "root", "root"); return err },
		func() error { _, err := c.RoleAdd(ctx, "r"); return err },
		func() error {
			_, err := c.RoleGrantPermission(ctx, "r", "g", "", clientv3.PermissionType(clientv3.PermReadWrite))
			return err
		},
		func() error {
			_, err := c.UserAddWithOptions(ctx, "guest", "", &clientv3.UserAddOptions{NoPassword: true})
			return err
		},
		func() error { _, err := c.UserAdd(ctx, "worker", "pw"); return err },
		func() error { _, err := c.UserGrantRole(ctx, "guest", "r"); return err },
		func() error { _, err := c.UserGrantRole(ctx, "worker", "r"); return err },
	} {
		if err := step(); err != nil {
			t.Fatalf("step %d: %v", i, err)
		}
	}
}

func usersOverGRPC(t *testing.T, a *authority, both [2]*peers.Server) {
	denied := "etcdserver: permission denied"
	for _, c := range []struct {
		certificate, user string // a user with a password, or none
		key, refusal      string
	}{
		{"root", "", "other", ""}, {"guest", "", "g", ""}, {"guest", "", "other", denied},
		{"stranger", "", "g", denied}, {"stranger", "worker", "g", ""},
		{"root", "worker", "g", ""}, {"root", "worker", "other", denied},
	} {
		for _, s := range both {
			config := clientv3.Config{Endpoints: []string{s.Addr}, TLS: a.Client(c.certificate)(), Logger: zap.NewNop()}
			if c.user != "" {
				config.Username, config.Password = c.user, "pw"
			}
			client, err := clientv3.New(config)
			if err != nil {
				t.Fatalf("%s, %+v: %v", s.Name, c, err)
			}
			_, err = client.Put(peers.WithTimeout(t), c.key, "v")
			client.Close()
			if got := strings.TrimPrefix(fmt.Sprint(err), "<nil>"); got != c.refusal {
				t.Errorf("%s, %+v: %q", s.Name, c, got)
			}
		}
	}
}

// gatewayAnswers returns what both say to a read by this certificate, with a user's token if there is one. They
// have to say the same.
func gatewayAnswers(t *testing.T, both [2]*peers.Server, config *tls.Config, user string) (said [2]string) {
	t.Helper()
	for i, s := range both {
		said[i] = gatewayAnswer(t, s, config, user, "*/*")
	}
	if said[0] != said[1] {
		t.Errorf("the reference says %q, kvorum %q", said[0], said[1])
	}
	return said
}

func gatewayAnswer(t *testing.T, s *peers.Server, config *tls.Config, user, accept string) string {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: config.Clone(), DisableKeepAlives: true}}
	headers := http.Header{}
	if accept != "" {
		headers.Set("Accept", accept)
	}
	if user != "" {
		var login struct{ Token string }
		_, body := post(t, client, s, headers, "/v3/auth/authenticate", `{"name":"`+user+`","password":"pw"}`)
		if err := json.Unmarshal(body, &login); err != nil || login.Token == "" {
			t.Fatalf("%s lets %s in with %q", s.Name, user, body)
		}
		headers.Set("Authorization", login.Token)
	}
	status, body := post(t, client, s, headers, "/v3/kv/range", `{"key":"Zw=="}`)
	var compact bytes.Buffer
	if json.Compact(&compact, body) == nil {
		body = compact.Bytes()
	}
	return status + ": " + string(body)
}

func post(t *testing.T, client *http.Client, s *peers.Server, headers http.Header, path, body string) (string, []byte) {
	t.Helper()
	request, err := http.NewRequestWithContext(peers.WithTimeout(t), http.MethodPost, s.URL()+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	request.Header = headers
	response, err := client.Do(request)
	if err != nil {
		t.Fatalf("%s: %v", s.Name, err)
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.Status, answer
}

package kubernetes

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"kvorum/tests/compat/peers"
)

// object is what these tests read of an object, or of a list, of any kind.
type object struct {
	Kind     string
	Code     int // of a Status, which tells of an error
	Message  string
	Metadata struct {
		Name, ResourceVersion, Continue string
	}
	Data  map[string]string
	Items []object
}

// kubeAPIServer is the program itself, by default at $KUBE_APISERVER_BIN, over a cluster with TLS.
type kubeAPIServer struct {
	t      testing.TB
	path   string
	url    string
	args   []string
	client http.Client
	cmd    *exec.Cmd
	log    string

	watches    context.Context // lasts until stop, which an open one would hold up
	endWatches context.CancelFunc
}

func newKubeAPIServer(t testing.TB, c *peers.Cluster, authority *peers.Authority) *kubeAPIServer {
	t.Helper()
	dir := t.TempDir()
	path := func(name string) string { return filepath.Join(dir, name) }
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string][]byte{
		"key.pem": pem.EncodeToMemory(
			&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}),
		"tokens": []byte(`secret,test,1,"system:masters"`),
	} {
		if err := os.WriteFile(path(name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var stores []string
	for _, m := range c.Members {
		stores = append(stores, m.URL())
	}
	addr := peers.FreeAddr(t)
	_, port, _ := strings.Cut(addr, ":")
	client := authority.Path("clients/root")
	s := &kubeAPIServer{t: t, path: os.Getenv("KUBE_APISERVER_BIN"), url: "https://" + addr, log: path("log"), args: []string{
		"--etcd-servers=" + strings.Join(stores, ","), "--etcd-cafile=" + client + "/ca.pem",
		"--etcd-certfile=" + client + "/client.pem", "--etcd-keyfile=" + client + "/client-key.pem",
		"--bind-address=127.0.0.1", "--secure-port=" + port, "--cert-dir=" + path("certs"),
		"--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
		"--service-cluster-ip-range=10.96.0.0/16", "--service-account-issuer=https://kubernetes.test",
		"--service-account-signing-key-file=" + path("key.pem"), "--service-account-key-file=" + path("key.pem"),
		"--token-auth-file=" + path("tokens"), "--authorization-mode=RBAC",
	}}
	// It makes its own certificate.
	s.client.Transport = &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	t.Cleanup(func() {
		if s.cmd != nil {
			s.endWatches()
			s.cmd.Process.Kill()
			s.cmd.Wait()
		}
		if log, err := os.ReadFile(s.log); err == nil && t.Failed() {
			t.Logf("the last that kube-apiserver said:\n%s", log[max(0, len(log)-8192):])
		}
	})
	return s
}

func (s *kubeAPIServer) start() {
	s.t.Helper()
	log, err := os.OpenFile(s.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		s.t.Fatal(err)
	}
	defer log.Close()
	s.watches, s.endWatches = context.WithCancel(context.Background())
	s.cmd = exec.Command(s.path, s.args...)
	s.cmd.Stdout, s.cmd.Stderr = log, log
	if err := s.cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	peers.Eventually(s.t, func() string {
		answer, err := s.send(context.Background(), "GET", "/readyz", nil)
		if err != nil {
			return err.Error()
		}
		defer answer.Body.Close()
		text, _ := io.ReadAll(answer.Body)
		if answer.StatusCode != http.StatusOK {
			return string(text)
		}
		return ""
	})
}

func (s *kubeAPIServer) stop() {
	s.t.Helper()
	s.endWatches()
	s.client.CloseIdleConnections()
	s.cmd.Process.Signal(syscall.SIGTERM)
	if err := s.cmd.Wait(); err != nil {
		s.t.Errorf("kube-apiserver: %v", err)
	}
	s.cmd = nil
}

func (s *kubeAPIServer) send(
	ctx context.Context, method, path string, body any,
) (*http.Response, error) {
	var sent bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&sent).Encode(body); err != nil {
			return nil, err
		}
	}
	request, err := http.NewRequestWithContext(ctx, method, s.url+path, &sent)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer secret")
	request.Header.Set("Content-Type", "application/json")
	return s.client.Do(request)
}

// call returns what a request is answered, also an error of the API server's.
func (s *kubeAPIServer) call(method, path string, body any) (object, error) {
	ctx, cancel := context.WithTimeout(context.Background(), peers.CallTimeout)
	defer cancel()
	var got object
	answer, err := s.send(ctx, method, path, body)
	if err != nil {
		return got, err
	}
	defer answer.Body.Close()
	err = json.NewDecoder(answer.Body).Decode(&got)
	return got, err
}

// must is call for what has to succeed, at last: the members may be electing a leader.
func (s *kubeAPIServer) must(method, path string, body any) object {
	s.t.Helper()
	var got object
	peers.Eventually(s.t, func() string {
		var err error
		if got, err = s.call(method, path, body); err != nil {
			return err.Error()
		}
		if got.Kind == "Status" && got.Code >= 400 && got.Code != http.StatusConflict {
			return got.Message
		}
		return ""
	})
	return got
}

// list returns the objects of a collection by name, read in pages.
func (s *kubeAPIServer) list(path string) (all map[string]object, revision string) {
	s.t.Helper()
	all = map[string]object{}
	for next := ""; ; {
		page := s.must("GET", path+"?limit=50&continue="+url.QueryEscape(next), nil)
		for _, o := range page.Items {
			all[o.Metadata.Name] = o
		}
		if next = page.Metadata.Continue; next == "" {
			return all, page.Metadata.ResourceVersion
		}
	}
}

// event is a line of a watch.
type event struct {
	Type   string
	Object object
}

// watch sends on the changes after a revision until the watch ends.
func (s *kubeAPIServer) watch(path, revision string) <-chan event {
	s.t.Helper()
	answer, err := s.send(s.watches, "GET", path+"?watch=true&resourceVersion="+revision, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	events := make(chan event, 10_000)
	go func() {
		defer close(events)
		defer answer.Body.Close()
		for lines := json.NewDecoder(answer.Body); ; {
			var e event
			if lines.Decode(&e) != nil {
				return
			}
			events <- e
		}
	}()
	return events
}

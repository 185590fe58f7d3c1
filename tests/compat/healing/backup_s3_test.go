package healing

// These tests cover the credentials of an S3 target, its proxy, and requests that hang or are
// throttled. They run against MinIO and its STS.

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"kvorum/tests/compat/peers"
)

const oidcClient = "kvorum"

// identityProvider is an OpenID Connect provider, like the API server of a Kubernetes cluster.
type identityProvider struct {
	*httptest.Server
	key *rsa.PrivateKey
}

func base64URL(bytes []byte) string { return base64.RawURLEncoding.EncodeToString(bytes) }

func newIdentityProvider(t *testing.T) *identityProvider {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	peers.Must(t, err)
	p := &identityProvider{key: key}
	p.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/keys" {
			fmt.Fprintf(w, `{"keys":[{"kty":"RSA","alg":"RS256","kid":"1","e":"AQAB","n":%q}]}`,
				base64URL(key.N.Bytes()))
			return
		}
		fmt.Fprintf(w, `{"issuer":"http://%[1]s","jwks_uri":"http://%[1]s/keys"}`, r.Host)
	}))
	t.Cleanup(p.Close)
	return p
}

func (p *identityProvider) token(t *testing.T) string {
	claims := fmt.Sprintf(`{"iss":%q,"aud":%q,"sub":"member","exp":%d}`,
		p.URL, oidcClient, time.Now().Add(time.Hour).Unix())
	signed := base64URL([]byte(`{"alg":"RS256","kid":"1"}`)) + "." + base64URL([]byte(claims))
	digest := sha256.Sum256([]byte(signed))
	signature, err := rsa.SignPKCS1v15(nil, p.key, crypto.SHA256, digest[:])
	peers.Must(t, err)
	return signed + "." + base64URL(signature)
}

// newS3Gateway returns the URL of a gateway to MinIO. It forwards a request unless `intercept`
// returns true.
func newS3Gateway(
	t *testing.T, minio string, intercept func(http.ResponseWriter, *http.Request) bool,
) string {
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: minio})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !intercept(w, r) {
			forward.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// newTunnelProxy returns the URL of a proxy that connects every tunnel to `address`.
func newTunnelProxy(t *testing.T, address string) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		target, err := net.Dial("tcp", address)
		if err != nil {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		defer target.Close()
		client, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer client.Close()
		io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n")
		go io.Copy(client, target)
		io.Copy(target, client)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// onlyVariables returns the prefix of a command that runs with no variables but PATH and these.
func onlyVariables(t *testing.T, variables ...string) []string {
	return append([]string{"env", "-i", "PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir()}, variables...)
}

func startS3Member(t *testing.T, env []string, flags ...string) *member {
	t.Helper()
	site := func(int) peers.Site { return peers.Site{Enter: env} }
	return newClusterAt(t, site, kvorums(1), flags...).start().members[0]
}

func verifyBackup(t *testing.T, env []string, args ...string) {
	t.Helper()
	runTool(t, env[0], slices.Concat(env[1:], []string{peers.Kvorumutl(t), "backup", "verify"}, args)...)
}

// awaitStatusText waits until `kvorumctl status` contains `text`, or until it does not.
func (m *member) awaitStatusText(text string, present bool) {
	m.t.Helper()
	kvorumctl := filepath.Join(filepath.Dir(peers.Kvorum(m.t)), "kvorumctl")
	peers.Eventually(m.t, func() string {
		// The exit code only repeats the findings, and long findings are wrapped.
		out, _ := exec.Command(kvorumctl, "status", "--endpoints", m.URL()).Output()
		words := strings.Join(strings.Fields(string(out)), " ")
		if !strings.Contains(words, m.Name) || strings.Contains(words, text) != present {
			return fmt.Sprintf("want %q in the status: %t\n%s", text, present, out)
		}
		return ""
	})
}

func replaceFile(t *testing.T, path, text string) {
	t.Helper()
	peers.Must(t, os.WriteFile(path+".new", []byte(text), 0o700))
	peers.Must(t, os.Rename(path+".new", path))
}

func TestS3CredentialsAndFaults(t *testing.T) {
	t.Parallel()
	provider := newIdentityProvider(t)
	target := newMinioTarget(t, "MINIO_IDENTITY_OPENID_CONFIG_URL="+provider.URL,
		"MINIO_IDENTITY_OPENID_CLIENT_ID="+oidcClient, "MINIO_IDENTITY_OPENID_ROLE_POLICY=readwrite")
	_, minio, _ := strings.Cut(target.url, "http://")
	backupURL := func(t *testing.T, endpoint string) string {
		return "s3://bucket/" + filepath.Base(t.Name()) + "?endpoint=" + endpoint
	}
	staticKeys := []string{"AWS_ACCESS_KEY_ID=" + s3User, "AWS_SECRET_ACCESS_KEY=" + s3Password}
	run := func(name string, test func(t *testing.T)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t)
		})
	}

	run("WebIdentityThroughAProxy", func(t *testing.T) {
		tokenFile := filepath.Join(t.TempDir(), "token")
		replaceFile(t, tokenFile, provider.token(t))
		role := sha1.Sum([]byte(oidcClient)) // MinIO names the role after the client.
		env := onlyVariables(t, "AWS_WEB_IDENTITY_TOKEN_FILE="+tokenFile,
			"AWS_ROLE_ARN=arn:minio:iam:::role/"+base64URL(role[:]), "AWS_ENDPOINT_URL_STS=http://sts.test",
			"HTTP_PROXY="+newTunnelProxy(t, minio))
		url := backupURL(t, "http://s3.test")
		m := startS3Member(t, env, "--backup-url="+url, "--use-proxy-environment")
		m.putBackedUp("key", "value")
		verifyBackup(t, env, url, "--use-proxy-environment")
	})

	run("CredentialsFileWithColons", func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "credentials")
		replaceFile(t, file, "[default]\naws_access_key_id: "+s3User+"\naws_secret_access_key: "+s3Password)
		env := onlyVariables(t, "AWS_SHARED_CREDENTIALS_FILE="+file)
		startS3Member(t, env, "--backup-url="+backupURL(t, "http://"+minio)).putBackedUp("key", "value")
	})

	run("EmptySecretsDoNotStopAMemberWithData", func(t *testing.T) {
		file, keyFile := filepath.Join(t.TempDir(), "credentials"), filepath.Join(t.TempDir(), "keys")
		credentials := "[default]\naws_access_key_id=" + s3User + "\naws_secret_access_key=" + s3Password
		replaceFile(t, file, credentials)
		replaceFile(t, keyFile, strings.Repeat("1", 64))
		m := startS3Member(t, onlyVariables(t, "AWS_SHARED_CREDENTIALS_FILE="+file),
			"--backup-url="+backupURL(t, "http://"+minio), "--backup-key-file="+keyFile)
		m.putBackedUp("key", "1")
		restartWithEmpty := func(path string) {
			m.Kill()
			replaceFile(t, path, "")
			m.Start()
			m.put("key", path)
		}
		restartWithEmpty(file)
		m.awaitStatusText("no S3 credentials", true)
		replaceFile(t, file, credentials)
		m.putBackedUp("key", "2")
		m.awaitStatusText("no S3 credentials", false)

		restartWithEmpty(keyFile)
		m.awaitStatusText("--backup-key-file", true)
		if uploaded := m.metric("kvorum_backup_uploaded_bytes_total"); uploaded != 0 {
			t.Errorf("the member has uploaded %v bytes without its key", uploaded)
		}
		replaceFile(t, keyFile, strings.Repeat("1", 64))
		m.putBackedUp("key", "3")
		m.awaitStatusText("--backup-key-file", false)
		// With a key file, verify rejects unencrypted objects.
		verifyBackup(t, onlyVariables(t, staticKeys...), backupURL(t, "http://"+minio), "--all", "--key-file="+keyFile)
	})

	run("FailingAndHungCredentialProcess", func(t *testing.T) {
		dir := t.TempDir()
		script, config, pidFile := dir+"/a script", dir+"/config", dir+"/pid"
		replaceFile(t, config, fmt.Sprintf("[default]\ncredential_process = sh %q", script))
		// Credentials without an expiration are refreshed when S3 rejects them.
		replaceFile(t, script, fmt.Sprintf(`echo '{"Version":1,"AccessKeyId":%q,"SecretAccessKey":%q}'`,
			s3User, s3Password))
		var reject atomic.Bool
		gateway := newS3Gateway(t, minio, func(w http.ResponseWriter, _ *http.Request) bool {
			if !reject.Swap(false) {
				return false
			}
			http.Error(w, "<Error><Code>ExpiredToken</Code></Error>", http.StatusBadRequest)
			return true
		})
		m := startS3Member(t, onlyVariables(t, "AWS_CONFIG_FILE="+config), "--backup-url="+backupURL(t, gateway))
		m.putBackedUp("key", "1")

		replaceFile(t, script, "echo "+s3Password+"; echo "+s3Password+" >&2; exit 7")
		reject.Store(true)
		m.putBackedUp("key", "2")
		m.awaitStatusText("exited with code 7", true)

		replaceFile(t, script, "echo $$ >"+pidFile+"; exec tail -f /dev/null")
		var pid int
		peers.Eventually(t, func() string {
			text, _ := os.ReadFile(pidFile)
			if _, err := fmt.Sscanln(string(text), &pid); err != nil {
				return "the credential process has not started"
			}
			return ""
		})
		m.putBackedUp("key", "3")
		m.Stop()
		if syscall.Kill(pid, 0) == nil {
			syscall.Kill(pid, syscall.SIGKILL)
			t.Error("the credential process has outlived the member")
		}
		if m.LoggedPart(s3Password) > 0 {
			t.Error("the server log contains the secret")
		}
	})

	run("HungPut", func(t *testing.T) {
		var hang atomic.Bool
		abandoned := make(chan time.Duration, 1)
		gateway := newS3Gateway(t, minio, func(_ http.ResponseWriter, r *http.Request) bool {
			if r.Method != http.MethodPut || !hang.Swap(false) {
				return false
			}
			start := time.Now()
			io.Copy(io.Discard, r.Body)
			<-r.Context().Done()
			abandoned <- time.Since(start)
			return true
		})
		hang.Store(true)
		m := startS3Member(t, onlyVariables(t, staticKeys...), "--backup-url="+backupURL(t, gateway))
		m.put("key", "1")
		// The delay is 2 s on an idle host, and the limit for a stalled connection is 30 s.
		if delay := <-abandoned; delay > 28*time.Second {
			t.Errorf("the member has waited for %v", delay)
		}
		m.putBackedUp("key", "2")
	})

	run("ThrottledRestore", func(t *testing.T) {
		env := onlyVariables(t, staticKeys...)
		startS3Member(t, env, "--backup-url="+backupURL(t, "http://"+minio)).putBackedUp("key", "value")
		var requests atomic.Int32
		gateway := newS3Gateway(t, minio, func(w http.ResponseWriter, _ *http.Request) bool {
			if requests.Add(1) > 4 { // This is the number of quick attempts.
				return false
			}
			http.Error(w, "<Error><Code>SlowDown</Code></Error>", http.StatusServiceUnavailable)
			return true
		})
		verifyBackup(t, env, backupURL(t, gateway))
	})
}

func TestS3RoleBesideKeysIsReportedUntilItIsRemoved(t *testing.T) {
	t.Parallel()
	target := newMinioTarget(t)
	file := filepath.Join(t.TempDir(), "credentials")
	keys := fmt.Sprintf("[default]\naws_access_key_id=%s\naws_secret_access_key=%s\n", s3User, s3Password)
	replaceFile(t, file, keys+"role_arn=backup\n")
	env := onlyVariables(t, "AWS_SHARED_CREDENTIALS_FILE="+file)
	m := startS3Member(t, env, "--backup-url="+target.url)
	m.putBackedUp("key", "value")
	m.awaitStatusText("role_arn", true)
	m.awaitMetric("kvorum_ineffective_settings", 1)
	list := slices.Concat(env[1:], []string{peers.Kvorumutl(t), "backup", "list", target.url})
	if out, err := exec.Command(env[0], list...).CombinedOutput(); err != nil || !strings.Contains(string(out), "role_arn") {
		t.Errorf("kvorumutl does not warn (%v):\n%s", err, out)
	}
	replaceFile(t, file, keys)
	m.awaitStatusText("role_arn", false)
	m.awaitMetric("kvorum_ineffective_settings", 0)
}

package compat

import (
	"bufio"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.uber.org/zap"

	"kvorum/tests/compat/peers"
)

// Each case is a handshake that fails, or does not. It is tried between two ends of etcd's
// own settings and Go's TLS, and then with kvorum's TLS (tests/net/tls/tls_echo.cc) at either end: both ends
// have to say the same as before.

type authority struct {
	cert *x509.Certificate
	key  crypto.Signer
}

var serial int64 = 1000

func newKey(t *testing.T, kind string) crypto.Signer {
	var key crypto.Signer
	var err error
	switch kind {
	case "rsa":
		key, err = rsa.GenerateKey(rand.Reader, 2048)
	case "ed25519":
		_, key, err = ed25519.GenerateKey(rand.Reader)
	default:
		key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	}
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func newAuthority(t *testing.T, name string, change ...func(*x509.Certificate)) authority {
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, IsCA: true,
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
	}
	for _, c := range change {
		c(template)
	}
	key := newKey(t, "")
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	cert, _ := x509.ParseCertificate(der)
	return authority{cert, key}
}

func (a authority) file(t *testing.T) string {
	return pemFile(t, "CERTIFICATE", a.cert.Raw)
}

func pemFile(t *testing.T, kind string, der []byte) string {
	path := filepath.Join(t.TempDir(), "file.pem")
	if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

type pair struct{ cert, key string }

// issue makes a certificate for 127.0.0.1 and localhost, good for both directions, unless changed.
func (a authority) issue(t *testing.T, kind string, change ...func(*x509.Certificate)) pair {
	serial++
	template := &x509.Certificate{
		SerialNumber: big.NewInt(serial), Subject: pkix.Name{CommonName: "alice"},
		DNSNames: []string{"localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth},
		KeyUsage:    x509.KeyUsageDigitalSignature,
		NotBefore:   time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
	}
	for _, c := range change {
		c(template)
	}
	key := newKey(t, kind)
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, key.Public(), a.key)
	if err != nil {
		t.Fatal(err)
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return pair{pemFile(t, "CERTIFICATE", der), pemFile(t, "PRIVATE KEY", keyDER)}
}

func (a authority) revocations(t *testing.T, serials ...int64) string {
	list := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: time.Now(), NextUpdate: time.Now().Add(time.Hour)}
	for _, s := range serials {
		list.RevokedCertificateEntries = append(list.RevokedCertificateEntries,
			x509.RevocationListEntry{SerialNumber: big.NewInt(s), RevocationTime: time.Now()})
	}
	signer := *a.cert
	signer.KeyUsage |= x509.KeyUsageCRLSign
	signer.SubjectKeyId = []byte{1}
	der, err := x509.CreateRevocationList(rand.Reader, list, &signer, a.key)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "list.crl")
	if err := os.WriteFile(path, der, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// tlsEnd is one side: settings that both implementations understand, or bytes to send instead.
type tlsEnd struct {
	pair                 pair
	ca, crl              string
	cn                   []string
	clientCertAuth, skip bool
	min, max             uint16
	ciphers              []string
	alpn                 []string
	name                 string
	raw                  []byte // sent as it is; then what comes is read to the end
	rawClose             bool   // closes after that
	goOnly               bool   // what kvorum's clients cannot be told
}

type tlsCase struct {
	name           string
	server, client tlsEnd
}

func (e tlsEnd) info(t *testing.T) transport.TLSInfo {
	info := transport.TLSInfo{
		CertFile: e.pair.cert, KeyFile: e.pair.key, TrustedCAFile: e.ca, CRLFile: e.crl,
		ClientCertAuth: e.clientCertAuth, AllowedCNs: e.cn, MinVersion: e.min, MaxVersion: e.max,
		InsecureSkipVerify: e.skip, ServerName: e.name,
	}
	for _, name := range e.ciphers {
		for _, suite := range append(tls.CipherSuites(), tls.InsecureCipherSuites()...) {
			if suite.Name == name {
				info.CipherSuites = append(info.CipherSuites, suite.ID)
			}
		}
	}
	return info
}

// talk does what tls_echo.cc does, and returns the error.
func talk(conn *tls.Conn) string {
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(20 * time.Second))
	if err := conn.Handshake(); err != nil {
		return err.Error()
	}
	out := "alpn " + conn.ConnectionState().NegotiatedProtocol
	conn.Write([]byte("hello")) // what it fails of is read below
	buffer := make([]byte, 100)
	for said := false; ; {
		n, err := conn.Read(buffer)
		if n > 0 && !said {
			conn.CloseWrite()
			said = true
		}
		if errors.Is(err, io.EOF) {
			return out
		}
		if err != nil {
			return err.Error()
		}
	}
}

func talkRaw(conn net.Conn, e tlsEnd) string {
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(20 * time.Second))
	conn.Write(e.raw)
	if e.rawClose {
		return "closed"
	}
	bytes, _ := io.ReadAll(conn)
	if len(bytes) > 0 && bytes[0] != 21 { // a hello, with random bytes
		return "a hello"
	}
	// The version in the record's header is of no interest to anyone.
	if len(bytes) > 3 {
		bytes[1], bytes[2] = 3, 3
	}
	return hex.EncodeToString(bytes)
}

// goServer starts a server, and returns its address and what to ask for its error.
func goServer(t *testing.T, e tlsEnd) (string, func() string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	said := make(chan string, 1)
	info := e.info(t)
	go func() {
		defer listener.Close()
		conn, err := listener.Accept()
		if err != nil {
			said <- err.Error()
			return
		}
		if e.raw != nil || e.rawClose {
			conn.Read(make([]byte, 4096)) // what is left unread turns a close into a reset
			said <- talkRaw(conn, e)
			return
		}
		config, err := info.ServerConfig()
		if err != nil {
			said <- err.Error()
			return
		}
		config.NextProtos = e.alpn
		info.ConfigureCRLVerification(config)
		said <- talk(tls.Server(conn, config))
	}()
	return listener.Addr().String(), func() string { return <-said }
}

func goClient(t *testing.T, e tlsEnd, address string) string {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	if e.raw != nil || e.rawClose {
		return talkRaw(conn, e)
	}
	info := e.info(t)
	config, err := info.ClientConfig()
	if err != nil {
		t.Fatal(err)
	}
	config.NextProtos = e.alpn
	config.CurvePreferences = []tls.CurveID{tls.X25519, tls.CurveP256}
	return talk(tls.Client(conn, config))
}

func (e tlsEnd) arguments() []string {
	args := []string{"--cert", e.pair.cert, "--key", e.pair.key, "--ca", e.ca, "--crl", e.crl, "--name", e.name}
	for _, cn := range e.cn {
		args = append(args, "--cn", cn)
	}
	for _, cipher := range e.ciphers {
		args = append(args, "--cipher", cipher)
	}
	for _, alpn := range e.alpn {
		args = append(args, "--alpn", alpn)
	}
	if e.clientCertAuth {
		args = append(args, "--client-cert-auth")
	}
	if e.skip {
		args = append(args, "--skip")
	}
	version := map[uint16]string{tls.VersionTLS12: "12", tls.VersionTLS13: "13"}
	if e.min != 0 {
		args = append(args, "--min", version[e.min])
	}
	if e.max != 0 {
		args = append(args, "--max", version[e.max])
	}
	return args
}

// startTLSEcho starts kvorum's end, and returns its first line and what to ask for its error.
func startTLSEcho(t *testing.T, args ...string) (func() string, func() string) {
	build := "../../build/release"
	if kvorum := os.Getenv("KVORUM_BIN"); kvorum != "" {
		build = filepath.Dir(kvorum)
	}
	binary := filepath.Join(build, "tests/net/tls/tls_echo")
	if _, err := os.Stat(binary); err != nil {
		peers.Missing(t, binary)
	}
	cmd := exec.Command(binary, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(out)
	line := func() string {
		lines.Scan()
		return lines.Text()
	}
	end := func() string {
		defer cmd.Wait()
		alpn := ""
		for {
			text := line()
			switch {
			case strings.HasPrefix(text, "alpn"):
				alpn = text
			case text == "error ":
				return alpn
			case strings.HasPrefix(text, "error "):
				return strings.TrimPrefix(text, "error ")
			default:
				return "ended without a word: " + text
			}
		}
	}
	return line, end
}

var (
	portMask = regexp.MustCompile(`127\.0\.0\.1:\d+`)
	timeMask = regexp.MustCompile(`current time \S+ is`)
)

func maskTexts(server, client string) string {
	text := fmt.Sprintf("server: %s\nclient: %s", server, client)
	return timeMask.ReplaceAllString(portMask.ReplaceAllString(text, "ADDRESS"), "current time T is")
}

func TestTLSTextsAreGos(t *testing.T) {
	for _, c := range tlsCases(t) {
		t.Run(c.name, func(t *testing.T) {
			address, serverSaid := goServer(t, c.server)
			clientSaid := goClient(t, c.client, address)
			want := maskTexts(serverSaid(), clientSaid)
			if c.server.raw == nil && !c.server.rawClose {
				line, serverSaid := startTLSEcho(t, append([]string{"server"}, c.server.arguments()...)...)
				var port int
				if _, err := fmt.Sscanf(line(), "listening %d", &port); err != nil {
					t.Fatal(err)
				}
				clientSaid := goClient(t, c.client, fmt.Sprintf("127.0.0.1:%d", port))
				if got := maskTexts(serverSaid(), clientSaid); got != want {
					t.Errorf("kvorum serves:\n%s\nwant:\n%s", got, want)
				}
			}
			if c.client.raw == nil && !c.client.rawClose && !c.client.goOnly {
				address, serverSaid := goServer(t, c.server)
				_, port, _ := net.SplitHostPort(address)
				_, clientSaid := startTLSEcho(t, append([]string{"client", "--port", port}, c.client.arguments()...)...)
				client := clientSaid()
				// OpenSSL's client sends an alert about the server's certificate in the clear, as it has not
				// turned on its key by then; Go's server takes that for a record that does not decrypt.
				server := serverSaid()
				if server == "local error: tls: bad record MAC" {
					server = "remote error: tls: bad certificate"
				}
				if got := maskTexts(server, client); got != want {
					t.Errorf("kvorum calls:\n%s\nwant:\n%s", got, want)
				}
			}
			t.Log(want)
		})
	}
}

// A certificate that a server makes for itself is what etcd would have made, and Go trusts it.
func TestSelfSignedIsEtcds(t *testing.T) {
	ours, theirs := filepath.Join(t.TempDir(), "ours"), filepath.Join(t.TempDir(), "theirs")
	line, serverSaid := startTLSEcho(t, "server", "--self-signed", ours)
	var port int
	if _, err := fmt.Sscanf(line(), "listening %d", &port); err != nil {
		t.Fatal(err)
	}
	client := tlsEnd{ca: filepath.Join(ours, "cert.pem"), name: "127.0.0.1"}
	if said := goClient(t, client, fmt.Sprintf("127.0.0.1:%d", port)); said != "alpn " {
		t.Errorf("client: %s", said)
	}
	if said := serverSaid(); said != "alpn " {
		t.Errorf("server: %s", said)
	}
	if _, err := transport.SelfCert(zap.NewNop(), theirs, []string{"127.0.0.1:1", "localhost:1"}, 1); err != nil {
		t.Fatal(err)
	}
	describe := func(dir string) string {
		loaded, err := tls.LoadX509KeyPair(filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"))
		if err != nil {
			t.Fatal(err)
		}
		c := loaded.Leaf
		return fmt.Sprintf("%v %v %v %v %v %v %v %v %v %v %v", c.Subject, c.Issuer, c.Version, c.IsCA,
			c.BasicConstraintsValid, c.KeyUsage, c.ExtKeyUsage, c.SignatureAlgorithm, c.DNSNames,
			c.IPAddresses, c.NotAfter.Sub(c.NotBefore))
	}
	if got, want := describe(ours), describe(theirs); got != want {
		t.Errorf("made %s\nwant %s", got, want)
	}
}

func tlsCases(t *testing.T) []tlsCase {
	ca, other, namesake := newAuthority(t, "test-ca"), newAuthority(t, "other-ca"), newAuthority(t, "test-ca")
	oldCA := newAuthority(t, "old-ca", func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) })
	good := ca.issue(t, "")
	caFile := ca.file(t)
	anyone := tlsEnd{pair: good, alpn: []string{"h2"}}
	demanding := tlsEnd{pair: good, ca: caFile, alpn: []string{"h2"}}
	client := tlsEnd{ca: caFile, name: "127.0.0.1"}
	with := func(e tlsEnd, change func(*tlsEnd)) tlsEnd {
		change(&e)
		return e
	}
	showing := func(p pair) tlsEnd { return with(client, func(e *tlsEnd) { e.pair = p }) }
	calling := func(name string) tlsEnd { return with(client, func(e *tlsEnd) { e.name = name }) }
	serving := func(p pair) tlsEnd { return with(anyone, func(e *tlsEnd) { e.pair = p }) }
	sending := func(bytes ...byte) tlsEnd { return tlsEnd{raw: bytes} }
	offering := func(alpn ...string) tlsEnd { return with(client, func(e *tlsEnd) { e.alpn = alpn }) }
	// Without a certificate etcd's clients forget the other settings.
	tls12 := func(e tlsEnd) tlsEnd {
		return with(e, func(e *tlsEnd) { e.pair, e.max = good, tls.VersionTLS12 })
	}
	revoked := ca.issue(t, "")
	revokedList := ca.revocations(t, 5, serial)

	cases := []tlsCase{
		{"connected", anyone, client},
		{"connected with certificates", demanding, showing(good)},
		{"connected in 1.2", tls12(demanding), showing(good)},
		{"rsa", serving(ca.issue(t, "rsa")), client},
		{"rsa in 1.2", serving(ca.issue(t, "rsa")), tls12(client)},
		{"ed25519", with(serving(ca.issue(t, "ed25519")), func(e *tlsEnd) { e.ca = caFile }), showing(ca.issue(t, "ed25519"))},
		{"no certificate", demanding, client},
		{"no certificate in 1.2", tls12(demanding), client},
		{"unknown authority", demanding, showing(other.issue(t, ""))},
		{"unknown authority in 1.2", tls12(demanding), showing(other.issue(t, ""))},
		{"authority of the same name", demanding, showing(namesake.issue(t, ""))},
		{"expired authority", with(anyone, func(e *tlsEnd) { e.ca = oldCA.file(t) }), showing(oldCA.issue(t, ""))},
		{"system's authorities", with(anyone, func(e *tlsEnd) { e.clientCertAuth = true }), showing(good)},
		{"expired", demanding, showing(ca.issue(t, "", func(c *x509.Certificate) { c.NotAfter = time.Unix(1700000000, 0) }))},
		{"not yet valid", demanding, showing(ca.issue(t, "", func(c *x509.Certificate) {
			c.NotBefore, c.NotAfter = time.Unix(4000000000, 0), time.Unix(4000000001, 0)
		}))},
		{"server's certificate shown by a client", demanding, showing(ca.issue(t, "", func(c *x509.Certificate) {
			c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
		}))},
		{"client's certificate shown by a server", serving(ca.issue(t, "", func(c *x509.Certificate) {
			c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
		})), client},
		{"allowed name", with(demanding, func(e *tlsEnd) { e.cn = []string{"bob", "alice"} }), showing(good)},
		{"other name", with(demanding, func(e *tlsEnd) { e.cn = []string{"bob"} }), showing(good)},
		{"other name of a server", anyone, with(client, func(e *tlsEnd) { e.pair, e.cn = good, []string{"bob"} })},
		{"revoked", with(demanding, func(e *tlsEnd) { e.crl = revokedList }), showing(revoked)},
		{"not revoked", with(demanding, func(e *tlsEnd) { e.crl = revokedList }), showing(good)},
		{"other address", anyone, calling("10.0.0.1")},
		{"other host", anyone, calling("example.com")},
		{"host", anyone, calling("localhost")},
		{"wildcard", serving(ca.issue(t, "", func(c *x509.Certificate) { c.DNSNames = []string{"*.example.com"} })), calling("a.example.com")},
		{"wildcard too far", serving(ca.issue(t, "", func(c *x509.Certificate) { c.DNSNames = []string{"*.example.com"} })), calling("a.b.example.com")},
		{"no addresses", serving(ca.issue(t, "", func(c *x509.Certificate) { c.IPAddresses = nil })), client},
		{"common name only", serving(ca.issue(t, "", func(c *x509.Certificate) { c.IPAddresses, c.DNSNames = nil, nil })), calling("alice")},
		{"unknown server", serving(other.issue(t, "")), client},
		{"namesake's server", serving(namesake.issue(t, "")), client},
		{"expired server", serving(ca.issue(t, "", func(c *x509.Certificate) { c.NotAfter = time.Unix(1700000000, 0) })), client},
		{"not verified", serving(other.issue(t, "")), with(client, func(e *tlsEnd) { e.skip = true })},
		{"old client", anyone, with(showing(good), func(e *tlsEnd) { e.min, e.max, e.goOnly = tls.VersionTLS10, tls.VersionTLS11, true })},
		{"1.2 where 1.3 is needed", with(anyone, func(e *tlsEnd) { e.min = tls.VersionTLS13 }),
			with(tls12(client), func(e *tlsEnd) { e.goOnly = true })},
		{"suites", with(anyone, func(e *tlsEnd) { e.ciphers = []string{"TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"} }),
			with(tls12(client), func(e *tlsEnd) {
				e.ciphers, e.goOnly = []string{"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"}, true
			})},
		{"alpn h2", anyone, offering("h2")},
		{"alpn both", anyone, offering("http/1.1", "h2")},
		{"alpn http/1.1", anyone, offering("http/1.1")},
		{"alpn unknown", anyone, offering("foo", "b\"ar")},
		{"http", anyone, tlsEnd{raw: []byte("GET /health HTTP/1.1\r\nHost: a\r\n\r\n")}},
		{"http/2", anyone, tlsEnd{raw: []byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")}},
		{"closed at once", anyone, tlsEnd{rawClose: true}},
		{"closed in a header", anyone, tlsEnd{raw: []byte{22, 3, 1}, rawClose: true}},
		{"closed in a record", anyone, tlsEnd{raw: []byte{22, 3, 1, 0, 100, 1, 0, 0}, rawClose: true}},
		{"too long", anyone, sending(22, 3, 1, 0xff, 0xff)},
		{"ssl 2", anyone, sending(0x80, 0x2e, 1, 0, 2)},
		{"alert", anyone, sending(21, 3, 1, 0, 2, 2, 40)},
		{"alert without a name", anyone, sending(21, 3, 1, 0, 2, 2, 7)},
		{"close notify", anyone, sending(21, 3, 1, 0, 2, 1, 0)},
		{"application data first", anyone, sending(23, 3, 3, 0, 1, 0)},
		{"malformed hello", anyone, sending(22, 3, 1, 0, 6, 1, 0, 0, 2, 3, 3)},
		{"http server", tlsEnd{raw: []byte("HTTP/1.1 400 Bad Request\r\n\r\n")}, client},
		{"server alert", sending(21, 3, 3, 0, 2, 2, 80), client},
		{"server malformed", sending(22, 3, 3, 0, 4, 2, 0, 0, 0), client},
		{"server closes", tlsEnd{rawClose: true}, client},
	}
	return cases
}

package tls

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"kvorum/tests/compat/peers"
)

// refusal is somebody who connects and may not.
type refusal struct {
	name string
	// connect connects and returns what this client sees.
	connect func(addr string) string
	// error is part of what the reference logs as the reason.
	error string
}

// view is what came of a refusal: what the client saw and the line of the log.
type view struct {
	client string
	logged map[string]any
}

var (
	addressInText = regexp.MustCompile(`127\.0\.0\.1:\d+`)
	// A close is seen as a reset if something was unread.
	resetInText  = regexp.MustCompile(`read tcp ADDRESS->ADDRESS: read: connection reset by peer`)
	lookupInText = regexp.MustCompile(`\(lookup .*\)`) // names the machine's resolver
	timeInText   = regexp.MustCompile(`\d{4}-\d{2}-\d{2}T\d{2}:\d{2}:\d{2}Z`)
)

func masked(text string) string {
	text = lookupInText.ReplaceAllString(addressInText.ReplaceAllString(text, "ADDRESS"), "(lookup)")
	return timeInText.ReplaceAllString(resetInText.ReplaceAllString(text, "EOF"), "TIME")
}

// seen shakes hands and then reads: with TLS 1.3 a client is done before the server has looked at it.
func seen(addr string, config *tls.Config) string {
	config = config.Clone()
	if config.ServerName == "" {
		config.ServerName = "127.0.0.1" // which is not sent
	}
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: peers.CallTimeout}, "tcp", addr, config)
	if err != nil {
		return "handshake: " + masked(err.Error())
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(peers.CallTimeout))
	_, err = conn.Read(make([]byte, 1))
	return "read: " + masked(fmt.Sprint(err))
}

// accepted says that of what seen returned: whoever is accepted waits for an answer to nothing.
func accepted(saw string) bool { return strings.HasSuffix(saw, "i/o timeout") }

func with(config *tls.Config) func(string) string {
	return func(addr string) string { return seen(addr, config) }
}

func until(version uint16, config *tls.Config) *tls.Config {
	config.MaxVersion = version
	return config
}

// saying sends bytes as they are and returns all that comes back.
func saying(bytes string) func(string) string {
	return func(addr string) string {
		conn, err := net.DialTimeout("tcp", addr, peers.CallTimeout)
		if err != nil {
			return err.Error()
		}
		defer conn.Close()
		conn.SetDeadline(time.Now().Add(peers.CallTimeout))
		if _, err := io.WriteString(conn, bytes); err != nil {
			return err.Error()
		}
		answer, err := io.ReadAll(conn)
		var netErr net.Error
		if errors.As(err, &netErr) && netErr.Timeout() {
			return "no end"
		}
		return fmt.Sprintf("%q", answer) // whether by FIN or RST is a race at either
	}
}

// plainHTTP is a client that takes the port for one without TLS.
func plainHTTP(addr string) string {
	conn, err := net.DialTimeout("tcp", addr, peers.CallTimeout)
	if err != nil {
		return err.Error()
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(peers.CallTimeout))
	io.WriteString(conn, "GET /version HTTP/1.1\r\nHost: a\r\n\r\n")
	if _, err := http.ReadResponse(bufio.NewReader(conn), nil); err == nil {
		return "an answer"
	}
	return "no answer"
}

// badCertificates are refused by the rules of any port that trusts the authority.
func badCertificates(t *testing.T, a *authority) []refusal {
	foreign := newAuthority(t)
	a.Run("client", "revoked")
	a.Run("revoke", "clients/revoked/client")
	expired, server := template("expired"), template("server")
	expired.NotAfter = time.Unix(1_710_000_000, 0)
	server.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	none := peers.Trusting(a.Path("members/m1/ca.pem"))
	stranger := a.withPair(foreign.sign(template("stranger")))
	revoked := a.Client("revoked")()
	missing, unknown := "tls: client didn't provide a certificate", "x509: certificate signed by unknown authority"
	return []refusal{
		{"WithoutCertificate", with(none), missing},
		{"WithoutCertificateTLS12", with(until(tls.VersionTLS12, none.Clone())), missing},
		{"OfForeignAuthority", with(stranger), unknown},
		{"OfForeignAuthorityTLS12", with(until(tls.VersionTLS12, stranger.Clone())), unknown},
		{"Revoked", with(revoked), "transport: certificate serial "},
		{"RevokedTLS12", with(until(tls.VersionTLS12, revoked.Clone())), "transport: certificate serial "},
		{"Expired", with(a.withPair(a.sign(expired))), "x509: certificate has expired or is not yet valid"},
		{"NotForClients", with(a.withPair(a.sign(server))), "x509: certificate specifies an incompatible key usage"},
	}
}

// badBytes are refused whatever the server trusts.
func badBytes(a *authority) []refusal {
	old := until(tls.VersionTLS11, a.Client("root")())
	old.MinVersion = tls.VersionTLS10
	rsaOnly := until(tls.VersionTLS12, a.Client("root")())
	rsaOnly.CipherSuites = []uint16{tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256}
	otherProtocol := a.Client("root")()
	otherProtocol.NextProtos = []string{"spdy/3"}
	distrusting := peers.Trusting(filepath.Join(a.Dir, "nothing.pem"))
	notTLS := "tls: first record does not look like a TLS handshake"
	return []refusal{
		{"PlainHTTP", plainHTTP, notTLS},
		{"PlainGRPC", saying("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\x00\x00\x00\x04\x00\x00\x00\x00\x00"), notTLS},
		{"Garbage", saying(strings.Repeat("\xff", 64)), notTLS},
		{"OldVersion", with(old), "tls: client offered only unsupported versions: [302 301]"},
		{"NoCipherSuiteInCommon", with(rsaOnly), "tls: no cipher suite supported by both client and server"},
		{"OtherProtocol", with(otherProtocol), "tls: client requested unsupported application protocols"},
		{"ClientDistrustsServer", with(distrusting), "remote error: tls: bad certificate"},
	}
}

// compare has the same done to both servers, which must refuse it alike, and at what line of their logs.
func compare(t *testing.T, both [2]*peers.Server, addrs [2]string, message string, r refusal) {
	t.Run(r.name, func(t *testing.T) {
		var views [2]view
		var before [2]int
		var connecting sync.WaitGroup
		for i, s := range both {
			before[i] = len(s.Entries(message))
			connecting.Go(func() { views[i].client = r.connect(addrs[i]) })
		}
		connecting.Wait()
		for i, s := range both {
			views[i].logged = nextEntry(t, s, message, before[i])
		}
		if reason := fmt.Sprint(views[0].logged["error"]); !strings.Contains(reason, r.error) {
			t.Fatalf("the reference says %q", reason)
		}
		// Where the reference does no more than end the connection, kvorum may say why.
		if views[0].client != views[1].client && (views[0].client != "read: EOF" || accepted(views[1].client)) {
			t.Errorf("the client of the reference sees %q, that of kvorum %q", views[0].client, views[1].client)
		}
		if !reflect.DeepEqual(views[0].logged, views[1].logged) {
			t.Errorf("the reference logs\n%v, kvorum\n%v", views[0].logged, views[1].logged)
		}
	})
}

// nextEntry waits for one more line with this message than there were, and returns what it says, less
// what depends on when and where.
func nextEntry(t *testing.T, s *peers.Server, message string, before int) map[string]any {
	t.Helper()
	var entry map[string]any
	peers.Eventually(t, func() string {
		entries := s.Entries(message)
		if len(entries) == before {
			return fmt.Sprintf("%s logs no %q", s.Name, message)
		}
		entry = entries[before]
		return ""
	})
	delete(entry, "ts")
	delete(entry, "caller")
	for field, value := range entry {
		if text, ok := value.(string); ok {
			entry[field] = masked(text)
		}
	}
	return entry
}

const (
	rejectedClient = "rejected connection on client endpoint"
	rejectedPeer   = "rejected connection on peer endpoint"
)

func peerAddr(s *peers.Server) string { return strings.TrimPrefix(s.PeerURL, "https://") }

func TestClientsThatAreRefused(t *testing.T) {
	a := newAuthority(t)
	named := peers.Trusting(a.Path("members/m1/ca.pem"))
	named.ServerName = "localhost"
	cases := append(badCertificates(t, a), badBytes(a)...)
	cases = append(cases, refusal{"ByName", with(named), "tls: client didn't provide a certificate"})
	both := peers.StartBothAt(t, a.Site(0))
	for _, r := range cases {
		compare(t, both, [2]string{both[0].Addr, both[1].Addr}, rejectedClient, r)
	}
	for _, s := range both {
		if _, err := s.Client(t).Put(peers.WithTimeout(t), "after", "all that"); err != nil {
			t.Errorf("%s: %v", s.Name, err)
		}
	}
}

func TestPeersThatAreRefused(t *testing.T) {
	a := newAuthority(t)
	// There is no HTTP/2 between members, and kvorum does not pretend there was.
	cases := slices.DeleteFunc(append(badCertificates(t, a), badBytes(a)...), func(r refusal) bool {
		return r.name == "OtherProtocol"
	})
	named := func(ips []net.IP, hosts ...string) func(string) string {
		certificate := template("m2")
		certificate.IPAddresses, certificate.DNSNames = ips, hosts
		return with(a.withPair(a.sign(certificate)))
	}
	elsewhere := []net.IP{net.IPv4(10, 9, 9, 9), net.IPv4(10, 9, 9, 8)}
	cases = append(cases,
		refusal{"OfAnotherAddress", named(elsewhere), "x509: certificate is valid for 10.9.9.9, 10.9.9.8, not 127.0.0.1"},
		refusal{"OfAnotherHost", named(nil, "m2.kvorum.invalid"), `tls: "127.0.0.1" does not match any of DNSNames`},
		refusal{"OfAnotherAddressAndHost", named(elsewhere, "m2.kvorum.invalid"),
			`tls: "127.0.0.1" does not match any of DNSNames ["m2.kvorum.invalid"]`})
	both := peers.StartBothAt(t, a.Site(0))
	for _, r := range cases {
		compare(t, both, [2]string{peerAddr(both[0]), peerAddr(both[1])}, rejectedPeer, r)
	}
	// A client port does not care where a certificate comes from.
	roaming := template("roaming")
	roaming.IPAddresses = elsewhere
	for _, s := range both {
		mustGet(t, s.URL()+"/version", a.withPair(a.sign(roaming)))
	}
}

// mustGet has an HTTPS client of this configuration get something.
func mustGet(t testing.TB, url string, config *tls.Config) {
	t.Helper()
	client := http.Client{
		Timeout: peers.CallTimeout, Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true},
	}
	answer, err := client.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		t.Errorf("%s: %s", url, answer.Status)
	}
}

// Peers are allowed by name: by the common name, or by a host name.
func TestPeersOfNamesThatAreNotAllowed(t *testing.T) {
	for flag, allowed := range map[string]string{
		"--peer-cert-allowed-cn": "m1,m2", "--peer-cert-allowed-hostname": "m1.kvorum.test,m2.kvorum.test",
	} {
		t.Run(flag, func(t *testing.T) {
			a := newAuthority(t)
			both := peers.StartBothAt(t, a.Site(0), flag+"="+allowed)
			addrs := [2]string{peerAddr(both[0]), peerAddr(both[1])}
			certificate := func(name string) *tls.Config {
				c := template(name)
				c.DNSNames, c.IPAddresses = []string{name + ".kvorum.test"}, []net.IP{net.IPv4(127, 0, 0, 1)}
				return a.withPair(a.sign(c))
			}
			compare(t, both, addrs, rejectedPeer,
				refusal{"Other", with(certificate("m4")), "client certificate authentication failed"})
			for _, s := range both {
				mustGet(t, s.PeerURL+"/version", certificate("m2"))
			}
		})
	}
}

// Of clients, only hosts can be told.
func TestClientsOfHostsThatAreNotAllowed(t *testing.T) {
	a := newAuthority(t)
	both := peers.StartBothAt(t, peers.Site{
		Flags: a.Site(0).Flags, PeerTLS: true,
		ClientTLS: func() *tls.Config { return a.withPair(a.ofHost("*.kvorum.test")) },
	}, "--client-cert-allowed-hostname=root.kvorum.test,kvorum.test")
	addrs := [2]string{both[0].Addr, both[1].Addr}
	for name, config := range map[string]*tls.Config{
		"Other": a.withPair(a.ofHost("root.kvorum.invalid")), "Nameless": a.Client("root")(),
	} {
		compare(t, both, addrs, rejectedClient, refusal{name, with(config), "client certificate authentication failed"})
	}
}

func (a *authority) ofHost(host string) tls.Certificate {
	certificate := template("client")
	certificate.DNSNames = []string{host}
	return a.sign(certificate)
}

// The rule about addresses can be switched off, for peers.
func TestPeersOfOtherAddressesIfTheyNeedNotMatch(t *testing.T) {
	a := newAuthority(t)
	elsewhere := template("m2")
	elsewhere.IPAddresses = []net.IP{net.IPv4(10, 9, 9, 9)}
	for _, s := range peers.StartBothAt(t, a.Site(0), "--peer-skip-client-san-verification") {
		mustGet(t, s.PeerURL+"/version", a.withPair(a.sign(elsewhere)))
	}
}

// A port that metrics are read from compares addresses, as those of peers do.
func TestMetricsPortComparesAddresses(t *testing.T) {
	a := newAuthority(t)
	elsewhere := template("prometheus")
	elsewhere.IPAddresses = []net.IP{net.IPv4(10, 9, 9, 9)}
	addrs := [2]string{peers.FreeAddr(t), peers.FreeAddr(t)}
	both := [2]*peers.Server{
		peers.StartReferenceAt(t, a.Site(0), "--listen-metrics-urls=https://"+addrs[0]),
		peers.StartKvorumAt(t, a.Site(0), "--listen-metrics-urls=https://"+addrs[1]),
	}
	compare(t, both, addrs, rejectedClient, refusal{"OtherAddress", with(a.withPair(a.sign(elsewhere))),
		"x509: certificate is valid for 10.9.9.9, not 127.0.0.1"})
	for _, addr := range addrs {
		mustGet(t, "https://"+addr+"/metrics", a.Client("root")())
	}
}

// An unusable CRL rejects clients until it is repaired. reload_test.go covers the other files.
func TestCRLThatIsMissingForAWhile(t *testing.T) {
	a := newAuthority(t)
	both := peers.StartBothAt(t, a.Site(0))
	addrs := [2]string{both[0].Addr, both[1].Addr}
	root := a.Client("root")()
	file := a.Path("members/m1/crl.der")
	if err := os.Rename(file, file+".away"); err != nil {
		t.Fatal(err)
	}
	compare(t, both, addrs, rejectedClient, refusal{"Missing", with(root), "no such file or directory"})
	if err := os.WriteFile(file, []byte("nonsense"), 0o600); err != nil {
		t.Fatal(err)
	}
	compare(t, both, addrs, rejectedClient, refusal{"Malformed", with(root), ""})
	if err := os.Rename(file+".away", file); err != nil {
		t.Fatal(err)
	}
	for _, s := range both {
		if _, err := s.Client(t).Put(peers.WithTimeout(t), "files", "are back"); err != nil {
			t.Errorf("%s: %v", s.Name, err)
		}
	}
}

// Those who connect and go, as load balancers do, are not worth a line, but of the debugging kind.
func TestConnectionsThatEndEarly(t *testing.T) {
	a := newAuthority(t)
	both := peers.StartBothAt(t, a.Site(0), "--log-level=debug")
	const hello = "\x16\x03\x01\x02\x00\x01\x00"
	for _, r := range []refusal{
		{"AtOnce", ending(""), "EOF"},
		{"InTheHello", ending(hello), "EOF"},
	} {
		compare(t, both, [2]string{both[0].Addr, both[1].Addr}, rejectedClient, r)
		compare(t, both, [2]string{peerAddr(both[0]), peerAddr(both[1])}, rejectedPeer, r)
	}
}

// ending says something and ends.
func ending(bytes string) func(string) string {
	return func(addr string) string {
		conn, err := net.DialTimeout("tcp", addr, peers.CallTimeout)
		if err != nil {
			return err.Error()
		}
		defer conn.Close()
		io.WriteString(conn, bytes)
		conn.(*net.TCPConn).CloseWrite()
		answer, _ := io.ReadAll(conn)
		return fmt.Sprintf("%q", answer)
	}
}

// Those who never finish their handshake are not waited for, and nobody waits for them.
func TestConnectionsThatStandStill(t *testing.T) {
	if testing.Short() {
		t.Skip("takes the ten seconds that both servers have patience for")
	}
	a := newAuthority(t)
	both := peers.StartBothAt(t, a.Site(0))
	for i := range 2 {
		port := [2]string{both[0].Addr, both[1].Addr}
		message := rejectedClient
		if i == 1 {
			port, message = [2]string{peerAddr(both[0]), peerAddr(both[1])}, rejectedPeer
		}
		compare(t, both, port, message, refusal{"Silent", saying(""), "read tcp ADDRESS->ADDRESS: i/o timeout"})
		compare(t, both, port, message, refusal{"InTheHello", saying("\x16\x03\x01"), "i/o timeout"})
	}
}

// TLS to a port that has none is not understood, at ports of both kinds.
func TestTLSToPortsWithoutIt(t *testing.T) {
	both := peers.StartBoth(t)
	for i, port := range []func(*peers.Server) string{
		func(s *peers.Server) string { return s.Addr },
		func(s *peers.Server) string { return strings.TrimPrefix(s.PeerURL, "http://") },
	} {
		reference, ours := "", ""
		for j, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
			config := until(version, &tls.Config{InsecureSkipVerify: true})
			reference, ours = seen(port(both[0]), config), seen(port(both[1]), config)
			if reference != ours || !strings.HasPrefix(ours, "handshake: ") {
				t.Errorf("port %d, version %d: the client of the reference sees %q, that of kvorum %q", i, j, reference, ours)
			}
		}
	}
	for _, s := range both {
		if _, err := s.Client(t).Put(peers.WithTimeout(t), "after", "all that"); err != nil {
			t.Errorf("%s: %v", s.Name, err)
		}
	}
}

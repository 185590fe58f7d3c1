package tls

// These tests use real members and kvorumctl with certificates on which OpenSSL and Go disagree.

import (
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

// pki holds the files with which members and clients identify themselves and verify each other.
type pki struct{ ca, cert, key string }

func writePKI(t *testing.T, key crypto.Signer, trusted, chain [][]byte) pki {
	t.Helper()
	dir := t.TempDir()
	write := func(name, kind string, blocks ...[]byte) string {
		var text []byte
		for _, der := range blocks {
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})...)
		}
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	return pki{
		write("ca.pem", "CERTIFICATE", trusted...), write("cert.pem", "CERTIFICATE", chain...),
		write("key.pem", "PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(key))),
	}
}

func (p pki) site() peers.Site {
	site := peers.Site{PeerTLS: true, ClientTLS: func() *tls.Config {
		config, pair := &tls.Config{RootCAs: x509.NewCertPool()}, must(tls.LoadX509KeyPair(p.cert, p.key))
		config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(p.ca)))
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
		return config
	}}
	for _, prefix := range []string{"--", "--peer-"} {
		site.Flags = append(site.Flags, prefix+"trusted-ca-file="+p.ca, prefix+"cert-file="+p.cert, prefix+"key-file="+p.key)
	}
	return site
}

func loopbackLeaf(subject, issuer entity) *draft {
	return newDraft(subject, issuer).add(extSAN, false, sequence(ipName("127.0.0.1")))
}

// expectStatus runs `kvorumctl status` in bash, with the variables CA, CERT and KEY.
func expectStatus(t *testing.T, s *peers.Server, p pki, variables, flags string) {
	t.Helper()
	script := `CA=$1 CERT=$2 KEY=$3; ` + variables + ` "$4" status --dial-timeout=30s --command-timeout=30s --endpoints="$5" ` + flags
	output, _ := run(t, "/bin/bash", "-c", script, "-", p.ca, p.cert, p.key, kvorumctlPath(t), s.URL())
	if !strings.Contains(output, " leader │") {
		t.Errorf("%s kvorumctl %s:\n%s", variables, flags, output)
	}
}

// The leaf names the serial number and key ID of an earlier certificate of its issuer. The bundle
// begins with a namesake of the root and an expired intermediate, whose renewal has a new key ID.
func TestRenewedAndAmbiguousCAs(t *testing.T) {
	root, namesake, issuer, member := p256Entity("root"), p256Entity("root"), p256Entity("issuer"), p256Entity("m")
	expired := newDraft(issuer, root).asCA().add(extSubjectKeyID, false, tlv(0x04, issuer.keyID(false)))
	expired.notAfter = expired.notBefore.AddDate(0, 0, 1)
	renewed := newDraft(issuer, root).asCA().add(extSubjectKeyID, false, tlv(0x04, issuer.keyID(true)))
	renewed.serial = 2
	leaf := loopbackLeaf(member, issuer).add(extAuthorityKeyID, false,
		sequence(tlv(0x80, issuer.keyID(false)), tlv(0xa1, directoryName(root.name)), tlv(0x82, []byte{1})))
	p := writePKI(t, member.key,
		[][]byte{newDraft(namesake, namesake).asCA().sign(), expired.sign(), newDraft(root, root).asCA().sign()},
		[][]byte{leaf.sign(), renewed.sign()})
	c := peers.StartClusterAt(t, func(int) peers.Site { return p.site() }, []peers.Program{ourProgram, ourProgram})
	if err := putAnew(c.Members[0], "key"); err != nil {
		t.Error(err)
	}
	expectStatus(t, c.Members[0], p, "", "--cacert $CA --cert $CERT --key $KEY")
}

// Members and Go clients use an ECDSA certificate without digitalSignature in TLS 1.2. The chain also
// includes the trust anchor, whose own SHA-1 signature nobody checks.
func TestKeyUsageAndUncheckedSignaturesAreIgnored(t *testing.T) {
	issuer, member := p256Entity("issuer"), p256Entity("m")
	anchor := newDraft(issuer, p256Entity("root")).asCA()
	anchor.hash = crypto.SHA1
	ca := anchor.sign()
	leaf := loopbackLeaf(member, issuer).add(extKeyUsage, true, usageEncipher).sign()
	p := writePKI(t, member.key, [][]byte{ca}, [][]byte{leaf, ca})
	c := peers.StartClusterAt(t, func(int) peers.Site { return p.site() }, []peers.Program{ourProgram, ourProgram},
		"--tls-max-version=TLS1.2")
	if err := putAnew(c.Members[0], "key"); err != nil {
		t.Error(err)
	}
}

// kvorum keeps the rules of Go 1.26 for the certificates that Go 1.27 treats differently
// (docs/design/tls.md).
func TestChainsOnWhichGoVersionsDiffer(t *testing.T) {
	if peers.OriginalUnderTest(t) {
		t.Skip("etcd is built with Go 1.27 here")
	}
	root, issuer, member, client := p256Entity("root"), p256Entity("issuer"), p256Entity("m"), p256Entity("client")
	unique := entity{sequence(tlv(0x31, sequence(oid(2, 5, 4, 45), tlv(0x03, []byte{0, 1})))), client.key}
	excluding := func(subtree []byte) []byte {
		return newDraft(issuer, issuer).asCA().add(extNameConstraints, true, sequence(tlv(0xa1, sequence(subtree)))).sign()
	}
	withSAN := func(san []byte) []byte { return newDraft(client, issuer).add(extSAN, false, sequence(san)).sign() }
	ca := newDraft(issuer, issuer).asCA().sign()
	mappedRange := ipRange("::ffff:10.0.0.0", "ffff:ffff:ffff:ffff:ffff:ffff:ff00:0")
	for name, c := range map[string]struct {
		ca, leaf     []byte
		go127Accepts bool
	}{
		"MappedSAN":        {ca, withSAN(ipName("::ffff:10.0.0.1")), false},
		"MappedConstraint": {excluding(mappedRange), withSAN(dnsName("a.test")), false},
		"SecondAtSign":     {excluding(emailName("b.test")), withSAN(emailName("a@a@a.test")), false},
		"BitStringInName":  {ca, newDraft(unique, issuer).sign(), true},
	} {
		t.Run(name, func(t *testing.T) {
			err := verifyInGo(chainCase{trusted: [][]byte{c.ca}, presented: [][]byte{c.leaf}})
			if (err == nil) != c.go127Accepts {
				t.Errorf("Go's verdict has changed: %v", err)
			}
			trusted := [][]byte{newDraft(root, root).asCA().sign(), c.ca}
			site := writePKI(t, member.key, trusted, [][]byte{loopbackLeaf(member, root).sign()}).site()
			s, config := peers.StartKvorumAt(t, site), site.ClientTLS()
			config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
				return &tls.Certificate{Certificate: [][]byte{c.leaf}, PrivateKey: client.key}, nil
			}
			transport := &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}
			response, err := (&http.Client{Timeout: peers.CallTimeout, Transport: transport}).Get(s.URL() + "/version")
			if err == nil {
				response.Body.Close()
			}
			if (err == nil) == c.go127Accepts {
				t.Errorf("kvorum agrees with Go 1.27: %v", err)
			}
		})
	}
}

// OpenSSL accepts each of these chains. --check-config names it under every flag, with Go's reason.
func TestCheckConfigNamesAChainThatGoRejects(t *testing.T) {
	if peers.OriginalUnderTest(t) {
		t.Skip("etcd has no --check-config")
	}
	root, member := p256Entity("root"), p256Entity("m")
	ca, leaf, weak := newDraft(root, root).asCA(), loopbackLeaf(member, root), loopbackLeaf(member, root)
	weak.hash = crypto.SHA224
	for reason, c := range map[string]struct{ ca, leaf *draft }{
		"":                               {ca, leaf},
		"parent certificate cannot sign": {newDraft(root, root).add(extKeyUsage, true, usageCertSign), leaf},
		"algorithm unimplemented":        {ca, weak},
		"signed by unknown authority":    {ca, loopbackLeaf(member, entity{commonName(utf8String, "ROOT"), root.key})},
	} {
		p := writePKI(t, member.key, [][]byte{c.ca.sign()}, [][]byte{c.leaf.sign()})
		output, err := run(t, peers.Kvorum(t), append(p.site().Flags, "--check-config", "--data-dir="+t.TempDir(),
			"--peer-client-cert-file="+p.cert, "--peer-client-key-file="+p.key)...)
		for _, flag := range []string{"--cert-file", "--peer-cert-file", "--peer-client-cert-file"} {
			finding := regexp.MustCompile(flag + `: \S+-ca-file rejects the certificate \\"m\\": .*` + reason)
			if err != nil || finding.MatchString(output) != (reason != "") {
				t.Errorf("%s, reason %q: %v\n%s", flag, reason, err, output)
			}
		}
	}
	// The root is only in the member's own chain, because its clients have another CA.
	oldRoot := newDraft(root, root).add(extKeyUsage, true, usageCertSign)
	p := writePKI(t, member.key, [][]byte{ca.sign()}, [][]byte{leaf.sign(), oldRoot.sign()})
	output, err := run(t, peers.Kvorum(t), "--check-config", "--data-dir="+t.TempDir(), "--cert-file="+p.cert,
		"--key-file="+p.key, "--listen-client-urls=https://127.0.0.1:1", "--advertise-client-urls=https://127.0.0.1:1")
	if err != nil || !strings.Contains(output, "has no basic constraints") {
		t.Errorf("a root in --cert-file: %v\n%s", err, output)
	}
}

func TestKvorumctlReadsPipesAndTheSystemsCAs(t *testing.T) {
	root, member := p256Entity("root"), p256Entity("m")
	p := writePKI(t, member.key, [][]byte{newDraft(root, root).asCA().sign()}, [][]byte{loopbackLeaf(member, root).sign()})
	s := peers.StartKvorumAt(t, p.site())
	const identity = "--cert $CERT --key $KEY"
	expectStatus(t, s, p, "", "--cacert <(/bin/cat $CA) --cert <(/bin/cat $CERT) --key <(/bin/cat $KEY)")
	expectStatus(t, s, p, "SSL_CERT_FILE=$CA", identity)
	expectStatus(t, s, p, "SSL_CERT_FILE=<(/bin/cat $CA)", identity)
	expectStatus(t, s, p, "SSL_CERT_FILE=/dev/null SSL_CERT_DIR=/missing:${CA%/*}", identity)
	expectStatus(t, s, p, "GRPC_DEFAULT_SSL_ROOTS_FILE_PATH=$CA", identity)
	expectStatus(t, s, p, "GRPC_DEFAULT_SSL_ROOTS_FILE_PATH=/missing SSL_CERT_FILE=$CA", identity)
}

// expectOfSocket starts a member on a Unix socket, whose file name kvorumctl takes for the host name,
// and waits until `kvorumctl status` prints want. The script has the CA file in the variable CA.
func expectOfSocket(t *testing.T, p pki, variables, flags, want string) {
	t.Helper()
	socket := "unixs://" + t.TempDir() + "/m.example.test:0"
	s := peers.StartKvorumAt(t, peers.Site{
		Listen: []string{socket}, Flags: []string{"--cert-file=" + p.cert, "--key-file=" + p.key},
	})
	script := `CA=$1; ` + variables + ` "$2" status --dial-timeout=1s --endpoints="$3" ` + flags
	peers.Eventually(t, func() string {
		output, _ := run(t, "/bin/bash", "-c", script, "-", p.ca, kvorumctlPath(t), socket)
		if !strings.Contains(output, want) {
			return "kvorumctl does not print " + want + ":\n" + output
		}
		return ""
	})
	s.Stop()
}

// OpenSSL's trust settings follow the certificate. They list the allowed, then the forbidden roles.
func TestKvorumctlObeysTrustSettings(t *testing.T) {
	root, member := p256Entity("root"), p256Entity("m")
	leaf := newDraft(member, root).add(extSAN, false, sequence(dnsName("m.example.test"))).sign()
	serverAuth := oid(1, 3, 6, 1, 5, 5, 7, 3, 1)
	for want, roles := range map[string][]byte{" leader │": sequence(serverAuth), "signed by --cacert": tlv(0xa0, serverAuth)} {
		p := writePKI(t, member.key, nil, [][]byte{leaf})
		ca := pem.Block{Type: "TRUSTED CERTIFICATE", Bytes: append(newDraft(root, root).asCA().sign(), sequence(roles)...)}
		if err := os.WriteFile(p.ca, pem.EncodeToMemory(&ca), 0o600); err != nil {
			t.Fatal(err)
		}
		expectOfSocket(t, p, "SSL_CERT_FILE=$CA", "", want)
	}
}

// gRPC's own verifier would match the common name of a certificate without SANs.
func TestTheCommonNameIsNoHostName(t *testing.T) {
	root, member := p256Entity("root"), p256Entity("m.example.test")
	p := writePKI(t, member.key, [][]byte{newDraft(root, root).asCA().sign()}, [][]byte{newDraft(member, root).sign()})
	expectOfSocket(t, p, "", "--cacert $CA", "not valid for this host name")
	output, _ := run(t, peers.Kvorum(t), append(p.site().Flags, "--check-config", "--data-dir="+t.TempDir())...)
	if !strings.Contains(output, `--cert-file: the certificate \"m.example.test\" is valid for no host`) {
		t.Errorf("--check-config does not name the certificate:\n%s", output)
	}
}

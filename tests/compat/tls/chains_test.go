package tls

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

var firstChainSeed = flag.Uint64("chain-seed", 0, "the seed of the first generated certificate chain")

// errHandshake marks the errors whose text comes from other parts of Go than Certificate.Verify.
var errHandshake = errors.New("rejected outside Verify")

// verifyInGo applies the checks of a crypto/tls handshake. It skips the trusted certificates that Go
// cannot parse, although etcd would not even start with them.
func verifyInGo(c chainCase) error {
	options := x509.VerifyOptions{DNSName: c.host, Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool()}
	if c.host == "" {
		options.KeyUsages = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	}
	for _, der := range c.trusted {
		if certificate, err := x509.ParseCertificate(der); err == nil {
			options.Roots.AddCert(certificate)
		}
	}
	presented, err := x509.ParseCertificates(slices.Concat(c.presented...))
	if err != nil {
		return errors.Join(errHandshake, err)
	}
	for _, certificate := range presented[1:] {
		options.Intermediates.AddCert(certificate)
	}
	switch key := presented[0].PublicKey.(type) {
	case *ecdsa.PublicKey, ed25519.PublicKey:
	case *rsa.PublicKey:
		if key.N.BitLen() < 1024 || key.N.BitLen() > 8192 || key.E > math.MaxInt32 {
			return errHandshake
		}
	default:
		return errHandshake
	}
	_, err = presented[0].Verify(options)
	return err
}

// verifyInKvorum returns the output lines of tests/net/tls/chain_verdicts.cc.
func verifyInKvorum(t *testing.T, cases []chainCase) []string {
	t.Helper()
	binary := filepath.Join(filepath.Dir(peers.Kvorum(t)), "tests/net/tls/chain_verdicts")
	if _, err := os.Stat(binary); err != nil {
		peers.Missing(t, binary)
	}
	var input strings.Builder
	for _, c := range cases {
		usage := "server"
		if c.host == "" {
			usage = "client"
		}
		input.WriteString(usage + "\t" + c.host)
		for _, list := range [][][]byte{c.trusted, c.presented} {
			input.WriteString("\t")
			for _, der := range list {
				input.WriteString(base64.StdEncoding.EncodeToString(der) + " ")
			}
		}
		input.WriteString("\n")
	}
	cmd := exec.CommandContext(t.Context(), binary)
	cmd.Stdin, cmd.Stderr = strings.NewReader(input.String()), os.Stderr
	output, err := cmd.Output()
	lines := strings.Split(strings.TrimSuffix(string(output), "\n"), "\n")
	if err != nil || len(lines) != len(cases) {
		t.Fatalf("%d verdicts for %d chains: %v", len(lines), len(cases), err)
	}
	return lines
}

var variablePart = regexp.MustCompile(`current time \S+|(for this name): .*`)

// hasOneExplanation returns true if the error cannot depend on the order of the trusted
// certificates, which OpenSSL does not keep.
func hasOneExplanation(c chainCase) bool {
	subjects := map[string]bool{}
	for _, der := range c.trusted {
		certificate, err := x509.ParseCertificate(der)
		if err != nil || subjects[string(certificate.RawSubject)] {
			return false
		}
		subjects[string(certificate.RawSubject)] = true
	}
	return true
}

// kvorum trusts exactly the chains that Go trusts, and rejects the others with Go's error.
func TestGeneratedChainsGetTheVerdictOfGo(t *testing.T) {
	count := 10_000
	if testing.Short() {
		count = 1000
	}
	var cases []chainCase
	for i := range count {
		cases = append(cases, generateChain(*firstChainSeed+uint64(i)))
	}
	verdicts, failures := map[string]int{}, 0
	for i, line := range verifyInKvorum(t, cases) {
		verdict, message, _ := strings.Cut(line, " ")
		verdicts[verdict]++
		c := cases[i]
		err := verifyInGo(c)
		agrees := (err == nil) == (verdict == "trusted")
		if agrees && err != nil && !errors.Is(err, errHandshake) && hasOneExplanation(c) {
			agrees = variablePart.ReplaceAllString(message, "$1") == variablePart.ReplaceAllString(err.Error(), "$1")
		}
		if !agrees {
			t.Errorf("-chain-seed=%d\nGo: %v\nkvorum: %s", *firstChainSeed+uint64(i), err, line)
			if failures++; failures == 20 {
				t.FailNow()
			}
		}
	}
	t.Log(verdicts)
	if verdicts["trusted"] < count/4 || verdicts["rejected"] < count/4 {
		t.Errorf("the generator is lopsided: %v", verdicts)
	}
}

func p256Entity(name string) entity {
	return entity{commonName(utf8String, name), newECKey(elliptic.P256())}
}

// A SAN cannot evade an excluded name constraint, although OpenSSL or Go would let it.
func TestExcludedNamesCannotBeEvaded(t *testing.T) {
	root := p256Entity("root")
	excluded := tlv(0xa1, sequence(dnsName("secret.example.test")), sequence(ipRange("10.0.0.0", "255.0.0.0")))
	ca := newDraft(root, root).asCA().add(extNameConstraints, true, sequence(excluded)).sign()
	sans := [][]byte{
		dnsName("public.example.test"), dnsName("*.example.test"), dnsName("secret.example.test."), ipName("::ffff:10.0.0.1"),
	}
	var cases []chainCase
	for _, san := range sans {
		leaf := newDraft(p256Entity("leaf"), root).add(extSAN, false, sequence(san)).sign()
		cases = append(cases, chainCase{trusted: [][]byte{ca}, presented: [][]byte{leaf}})
	}
	for i, line := range verifyInKvorum(t, cases) {
		if i == 0 && line != "trusted" || i > 0 && !strings.Contains(line, "rejected x509: a root or intermediate") {
			t.Errorf("%q: %s", sans[i], line)
		}
	}
}

// The search ends after 100 candidates, although these chains have 8^10 paths or 150 links.
func TestPathBuildingIsBounded(t *testing.T) {
	var cases []chainCase
	for _, shape := range []struct{ levels, versions int }{{10, 8}, {150, 1}} {
		issuer, c := p256Entity("untrusted"), chainCase{presented: [][]byte{nil}}
		for level := range shape.levels {
			ca := p256Entity(fmt.Sprint("ca", level))
			for serial := range shape.versions {
				d := newDraft(ca, issuer).asCA()
				d.serial = serial + 1
				c.presented = append(c.presented, d.sign())
			}
			issuer = ca
		}
		c.presented[0] = newDraft(p256Entity("leaf"), issuer).sign()
		cases = append(cases, c)
	}
	for i, line := range verifyInKvorum(t, cases) {
		if want := fmt.Sprint("rejected ", verifyInGo(cases[i])); line != want || !strings.Contains(line, "limit reached") {
			t.Errorf("got %q, want %q", line, want)
		}
	}
}

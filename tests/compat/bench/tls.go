package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// secure is what a run with --tls encrypts with: an authority, a server's certificate, which members
// show each other as well, and a client's, all ECDSA P-256. Clients have to show one. nil: plain text.
type secure struct {
	dir                                  string
	ca, cert, key, clientCert, clientKey string // files in it
	client                               *tls.Config
}

// makeCertificates makes what the plan needs, which is nothing in plain text.
func (p Plan) makeCertificates() (*secure, error) {
	if !slices.ContainsFunc(p.selected(), p.usesTLS) {
		return nil, nil
	}
	if err := os.MkdirAll(p.Dir, 0o755); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(p.Dir, "tls-")
	if err != nil {
		return nil, err
	}
	return newSecure(dir)
}

func (p Plan) usesTLS(session Session) bool { return p.TLS || session[0].tls }

func (s *secure) remove() {
	if s != nil {
		os.RemoveAll(s.dir)
	}
}

// newSecure makes all of these inside a directory.
func newSecure(dir string) (*secure, error) {
	authority, err := newPair(&x509.Certificate{
		Subject: pkix.Name{CommonName: "bench authority"}, IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageCertSign,
	}, nil)
	if err != nil {
		return nil, err
	}
	server, err := newPair(&x509.Certificate{
		Subject: pkix.Name{CommonName: "bench server"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}, authority)
	if err != nil {
		return nil, err
	}
	client, err := newPair(&x509.Certificate{
		Subject: pkix.Name{CommonName: "bench client"}, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}, authority)
	if err != nil {
		return nil, err
	}
	s := &secure{
		dir: dir, ca: filepath.Join(dir, "ca.pem"), cert: filepath.Join(dir, "server.pem"),
		key: filepath.Join(dir, "server-key.pem"), clientCert: filepath.Join(dir, "client.pem"),
		clientKey: filepath.Join(dir, "client-key.pem"),
	}
	roots := x509.NewCertPool()
	roots.AddCert(authority.Leaf)
	s.client = &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{*client}}
	for _, file := range []struct {
		path string
		pair *tls.Certificate
		key  bool
	}{
		{s.ca, authority, false}, {s.cert, server, false}, {s.key, server, true}, {s.clientCert, client, false},
		{s.clientKey, client, true},
	} {
		if err := writePEM(file.path, file.pair, file.key); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// newPair makes a key, and a certificate of it that issuer signs; nil: it signs itself.
func newPair(certificate *x509.Certificate, issuer *tls.Certificate) (*tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	if issuer == nil {
		issuer = &tls.Certificate{Leaf: certificate, PrivateKey: key}
	}
	if certificate.SerialNumber, err = rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 120)); err != nil {
		return nil, err
	}
	certificate.NotBefore = time.Now().Add(-time.Hour)
	certificate.NotAfter = time.Now().AddDate(0, 0, 7) // longer than any run
	der, err := x509.CreateCertificate(rand.Reader, certificate, issuer.Leaf, &key.PublicKey, issuer.PrivateKey)
	if err != nil {
		return nil, err
	}
	leaf, err := x509.ParseCertificate(der)
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, err
}

// writePEM writes the certificate of a pair, or its key.
func writePEM(path string, pair *tls.Certificate, key bool) error {
	block := &pem.Block{Type: "CERTIFICATE", Bytes: pair.Certificate[0]}
	if key {
		der, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
		if err != nil {
			return err
		}
		block = &pem.Block{Type: "PRIVATE KEY", Bytes: der}
	}
	return os.WriteFile(path, pem.EncodeToMemory(block), 0o600)
}

func (s *secure) scheme() string {
	if s == nil {
		return "http://"
	}
	return "https://"
}

// serverFlags are what a member needs besides its URLs.
func (s *secure) serverFlags() []string {
	if s == nil {
		return nil
	}
	return []string{
		"--cert-file=" + s.cert, "--key-file=" + s.key, "--trusted-ca-file=" + s.ca,
		"--peer-cert-file=" + s.cert, "--peer-key-file=" + s.key, "--peer-trusted-ca-file=" + s.ca,
	}
}

// generatorFlags are what etcd's load generator needs.
func (s *secure) generatorFlags() []string {
	if s == nil {
		return nil
	}
	return []string{"--cacert=" + s.ca, "--cert=" + s.clientCert, "--key=" + s.clientKey}
}

func (s *secure) clientConfig() *tls.Config {
	if s == nil {
		return nil
	}
	return s.client
}

// loadClientConfig returns the client's TLS settings in a child process.
func loadClientConfig(caFile, certFile, keyFile string) (*tls.Config, error) {
	ca, err := os.ReadFile(caFile)
	if err != nil {
		return nil, err
	}
	pair, err := tls.LoadX509KeyPair(certFile, keyFile)
	if err != nil {
		return nil, err
	}
	config := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{pair}}
	config.RootCAs.AppendCertsFromPEM(ca)
	return config, nil
}

// sessions are those that the plan chooses from.
func (p Plan) sessions() []Session {
	if p.Auth {
		return callSessions(p.Members)
	}
	phased := []Session{deployedSession(p.Sizes), largeSession(p.Sizes)}
	if len(p.Phases) == 0 {
		phased = append(phased, plaintextSession())
	}
	phased = slices.Concat(phased, listSessions(p.Sizes), []Session{apiServerSession()})
	if p.TLS {
		return slices.Concat(callSessions(p.Members), phased, slowDiskSessions(), floodSessions(), distanceSessions())
	}
	return slices.Concat(sessions(p.Members), phased, slowDiskSessions(), floodSessions(), distanceSessions())
}

// callSessions are what encryption and authentication add to: calls, by few and by many.
func callSessions(members int) []Session {
	session := []Session{
		{{Name: "put-1", Run: oneClient("put", puts...)}},
		{{Name: "put-1000", Run: manyClients("put", puts...)}},
	}
	gets := Session{{Name: "get-1000", Run: manyClientsGet("l")}}
	if members == 1 {
		gets = append(Session{{Name: "get-1", Run: oneClientGet("l")}}, gets...)
	}
	return append(session, gets)
}

var callGoals = []Goal{
	{Workload: "put-1", Metric: P50, Bound: 1},
	{Workload: "put-1000", Metric: CPUPerOp, Bound: 0.6},
	{Workload: "get-1", Metric: P50, Bound: 1},
	{Workload: "get-1000", Metric: CPUPerOp, Bound: 0.6},
}

// goals are those that the report is held against.
func (r *Report) goals() []Goal {
	all := goals(r.Members)
	if r.TLS || r.Auth {
		all = callGoals
	}
	all = slices.Concat(all, deployedGoals, listGoals, apiServerGoals, largeGoals(), slowDiskGoals(), distanceGoals())
	if r.AgainstKvorum {
		all = withRegressionGoals(all)
	}
	return append(all, floodGoals(r.AgainstKvorum)...)
}

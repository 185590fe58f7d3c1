// Package certs creates the certificates of the workloads that use mTLS.
package certs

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
	"time"
)

// Set has a CA, a server certificate, which members also present to each other, and a client certificate.
// All keys are ECDSA P-256. A nil Set stands for plaintext.
type Set struct {
	dir                                  string
	CA, cert, key, ClientCert, ClientKey string // files in it
	client                               *tls.Config
}

func (s *Set) Remove() {
	if s != nil {
		os.RemoveAll(s.dir)
	}
}

// New creates a Set, and writes its files to dir.
func New(dir string) (*Set, error) {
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
	s := &Set{
		dir: dir, CA: filepath.Join(dir, "ca.pem"), cert: filepath.Join(dir, "server.pem"),
		key: filepath.Join(dir, "server-key.pem"), ClientCert: filepath.Join(dir, "client.pem"),
		ClientKey: filepath.Join(dir, "client-key.pem"),
	}
	roots := x509.NewCertPool()
	roots.AddCert(authority.Leaf)
	s.client = &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{*client}}
	for _, file := range []struct {
		path string
		pair *tls.Certificate
		key  bool
	}{
		{s.CA, authority, false}, {s.cert, server, false}, {s.key, server, true}, {s.ClientCert, client, false},
		{s.ClientKey, client, true},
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

func (s *Set) Scheme() string {
	if s == nil {
		return "http://"
	}
	return "https://"
}

// ServerFlags are what a member needs besides its URLs.
func (s *Set) ServerFlags() []string {
	if s == nil {
		return nil
	}
	return []string{
		"--cert-file=" + s.cert, "--key-file=" + s.key, "--trusted-ca-file=" + s.CA,
		"--peer-cert-file=" + s.cert, "--peer-key-file=" + s.key, "--peer-trusted-ca-file=" + s.CA,
	}
}

func (s *Set) ClientConfig() *tls.Config {
	if s == nil {
		return nil
	}
	return s.client
}

// LoadClientConfig returns the client's TLS settings in a child process.
func LoadClientConfig(caFile, certFile, keyFile string) (*tls.Config, error) {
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

package peers

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Authority is a directory of deploy/certs/kvorum-certs. Members and clients of the test use the files
// where they are made, so that what is made anew is there for them at once.
type Authority struct {
	Dir string

	t testing.TB
}

// NewAuthority makes certificates of three members, reached at 127.0.0.1, and of a client named root.
// One CA signs them all, as in kubeadm and most other distributions.
func NewAuthority(t testing.TB) *Authority {
	t.Helper()
	a := &Authority{filepath.Join(t.TempDir(), "certs"), t}
	a.Run("init", "--single-ca", "m1=127.0.0.1,10.0.0.1,192.168.7.1", "m2=127.0.0.1,10.0.0.2,192.168.7.2",
		"m3=127.0.0.1,10.0.0.3,192.168.7.3")
	a.Run("client", "root")
	return a
}

// Run calls the script, which must succeed.
func (a *Authority) Run(args ...string) {
	a.t.Helper()
	script := filepath.Join(SourceRoot(), "deploy", "certs", "kvorum-certs")
	out, err := exec.Command(script, append([]string{"--dir", a.Dir}, args...)...).CombinedOutput()
	if err != nil {
		a.t.Fatalf("kvorum-certs %v: %v\n%s", args, err, out)
	}
}

// Path is that of one of its files.
func (a *Authority) Path(name string) string { return filepath.Join(a.Dir, name) }

// Site is that of a member, counted from 0: TLS for clients and between members, with a CA and a CRL for
// each port. No flag demands certificates of those who connect; the authorities do.
func (a *Authority) Site(member int) Site {
	dir := a.Path(fmt.Sprintf("members/m%d", member+1))
	return Site{
		ClientTLS: a.Client("root"), PeerTLS: true,
		Flags: []string{
			"--cert-file=" + dir + "/server.pem", "--key-file=" + dir + "/server-key.pem",
			"--trusted-ca-file=" + dir + "/ca.pem", "--client-crl-file=" + dir + "/crl.der",
			"--peer-cert-file=" + dir + "/peer.pem", "--peer-key-file=" + dir + "/peer-key.pem",
			"--peer-trusted-ca-file=" + dir + "/ca.pem", "--peer-crl-file=" + dir + "/crl.der",
		},
	}
}

// Client connects as a client that was given a certificate, with its files as they are then.
func (a *Authority) Client(name string) func() *tls.Config {
	return ClientOf(a.Path("clients/" + name))
}

// ClientOf is Client with a copy of that client's directory.
func ClientOf(dir string) func() *tls.Config {
	return func() *tls.Config {
		config := Trusting(filepath.Join(dir, "ca.pem"))
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			pair, err := tls.LoadX509KeyPair(
				filepath.Join(dir, "client.pem"), filepath.Join(dir, "client-key.pem"))
			return &pair, err
		}
		return config
	}
}

// Trusting trusts the authorities of a file as it is when a connection is made; without a certificate of
// its own.
func Trusting(file string) *tls.Config {
	return &tls.Config{
		InsecureSkipVerify: true, // which VerifyConnection does
		VerifyConnection: func(state tls.ConnectionState) error {
			bundle, err := os.ReadFile(file)
			if err != nil {
				return err
			}
			pool := x509.NewCertPool()
			if !pool.AppendCertsFromPEM(bundle) {
				return errors.New("no authority in " + file)
			}
			_, err = state.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: pool, DNSName: state.ServerName})
			return err
		},
	}
}

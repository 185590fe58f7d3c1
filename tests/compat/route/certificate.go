package route

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os/exec"
	"sync"
	"testing"
)

// certificatePEM returns a private key and its self-signed certificate for 127.0.0.1. All servers
// and proxies of the process share them; peers.NewAuthority would cost a second per test.
var certificatePEM = sync.OnceValue(func() []byte {
	pem, err := exec.Command("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
		"-noenc", "-subj", "/CN=localhost", "-addext", "subjectAltName=IP:127.0.0.1,DNS:localhost",
		"-keyout", "-").Output()
	if err != nil {
		panic(fmt.Sprintf("openssl req: %v", err))
	}
	return pem
})

// certificateFile returns a file that serves as certificate, key and CA bundle.
func certificateFile(t testing.TB) string {
	t.Helper()
	return writeFile(t, "localhost.pem", string(certificatePEM()))
}

func clientTLS() *tls.Config {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(certificatePEM())
	return &tls.Config{RootCAs: roots, ServerName: "localhost"}
}

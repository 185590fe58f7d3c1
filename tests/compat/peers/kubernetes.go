package peers

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

var getKubernetesTools = sync.OnceValues(func() (string, error) {
	dir := filepath.Join(SourceRoot(), "build", "helm")
	if out, err := exec.Command(filepath.Join(moduleDir(), "helm", "get-tools"), dir).CombinedOutput(); err != nil {
		return "", fmt.Errorf("get-tools: %w\n%s", err, out)
	}
	return filepath.Join(dir, "api", "bin"), nil
})

// KubernetesToolPath returns the path of helm or of a Kubernetes program, which it downloads on first use.
func KubernetesToolPath(name string) (string, error) {
	dir, err := getKubernetesTools()
	if err != nil {
		return "", err
	}
	return filepath.Join(dir, name), nil
}

// KubernetesTool is KubernetesToolPath for a test. It calls Missing if the download fails.
func KubernetesTool(t testing.TB, name string) string {
	t.Helper()
	path, err := KubernetesToolPath(name)
	if err != nil {
		Missing(t, fmt.Sprintf("%s, which micromamba installs: %v", name, err))
	}
	return path
}

// KubeAPIServerCommand prepares a kube-apiserver on `store`, and a kubeconfig for its administrator.
func KubeAPIServerCommand(t testing.TB, store *Server) (cmd *exec.Cmd, kubeconfig string) {
	t.Helper()
	dir := t.TempDir()
	flags, _, err := ConfigureKubeAPIServer(dir, FreeAddr(t), store.URL())
	if err != nil {
		t.Fatal(err)
	}
	cmd = exec.Command(KubernetesTool(t, "kube-apiserver"), flags...)
	cmd.Dir = dir
	return cmd, filepath.Join(dir, "kubeconfig")
}

// ConfigureKubeAPIServer writes the files of a kube-apiserver and a kubeconfig into `dir`, which must be the
// server's working directory. It returns the server's flags and its administrator's token.
func ConfigureKubeAPIServer(dir, address, etcdServers string) (flags []string, token string, err error) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return nil, "", err
	}
	keyPEM := pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})
	token = rand.Text()
	for name, content := range map[string]string{
		"key.pem": string(keyPEM),
		"tokens":  token + ",test,1,system:masters",
		"kubeconfig": fmt.Sprintf(`
clusters: [{name: a, cluster: {server: "https://%s", certificate-authority: apiserver.crt}}]
users: [{name: a, user: {token: %q}}]
contexts: [{name: a, context: {cluster: a, user: a}}]
current-context: a`, address, token),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			return nil, "", err
		}
	}
	host, port, _ := strings.Cut(address, ":")
	return []string{"--etcd-servers=" + etcdServers,
		"--bind-address=" + host, "--advertise-address=" + host, "--secure-port=" + port, "--cert-dir=.",
		"--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/24",
		"--service-account-issuer=https://kubernetes.test", "--service-account-key-file=key.pem",
		"--service-account-signing-key-file=key.pem", "--token-auth-file=tokens",
		"--authorization-mode=RBAC", "--disable-admission-plugins=StorageObjectInUseProtection"}, token, nil
}

package kvorumctl

import (
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

func TestSettingsThatDiffer(t *testing.T) {
	t.Parallel()
	m := peers.StartCluster(t, []peers.Program{ours, ours, ours}, "--auto-compaction-retention=1").Members
	restart := func(flags ...string) {
		m[2].Stop()
		m[2].AddFlags(flags...)
		m[2].Start()
	}
	restart("--auto-compaction-retention=100", "--auto-compaction-mode=revision", "--max-request-bytes=1MiB")
	r := awaitStatus(t, "voter voter voter: settings-differ settings-differ", endpoints(m[0]))
	r.expectSummary(t, "--auto-compaction-retention: 100 revisions on member m3; 1h0m0s on members m1 and m2.")
	r.expectSummary(t, "--max-request-bytes: 1048576 on member m3")
	restart("--auto-compaction-retention=60m", "--auto-compaction-mode=periodic", "--max-request-bytes=1536KiB")
	awaitStatus(t, allThree, endpoints(m[0]))
}

func TestAMemberWithAnOldCRLIsNotHealthy(t *testing.T) {
	t.Parallel()
	ca := peers.NewAuthority(t)
	m := peers.StartClusterAt(t, ca.Site, []peers.Program{ours, ours, ours}).Members
	flags := append(tlsFlags(ca), endpoints(m[0]))
	crl := ca.Path("members/m3/crl.der")
	old := peers.MustValue(os.ReadFile(crl))(t)
	ca.Run("client", "former")
	ca.Run("revoke", "clients/former/client")
	current := peers.MustValue(os.ReadFile(crl))(t)

	peers.Must(t, os.WriteFile(crl, old, 0o600))
	r := awaitStatus(t, "voter voter voter: trust-differs trust-differs", flags...)
	r.expectSummary(t, "--peer-crl-file: 1 entry with digest ")
	r.expectSummary(t, "none on member m3.")
	peers.Must(t, os.WriteFile(crl, current, 0o600))
	awaitStatus(t, allThree, flags...)
}

func TestAVoterWithoutClientCertAuthIsNotCalledUnreachable(t *testing.T) {
	t.Parallel()
	ca := peers.NewAuthority(t)
	m := peers.StartClusterAt(t, ca.Site, []peers.Program{ours, ours, ours},
		"--client-cert-auth", "--bcrypt-cost=4", "--auto-join").Members
	m[2].Stop()
	m[2].AddFlags("--client-cert-auth=false")
	m[2].Start()
	enableAuth(t, m[0])
	flags := append(tlsFlags(ca), endpoints(m[0]))
	awaitStatus(t, "voter voter running: member-refuses", flags...)
	awaitRemedy(t, "member-refuses", "Restart it with --client-cert-auth", flags...)
	awaitStatus(t, "voter voter voter: settings-differ", append(slices.Clone(flags), "--user=guest:se:cret")...).
		expectSummary(t, "--client-cert-auth: false on member m3")
}

func TestOnlyRootReadsAllSettings(t *testing.T) {
	t.Parallel()
	m := peers.StartKvorum(t, "--bcrypt-cost=4")
	hasSettings := func(user, body string) bool {
		t.Helper()
		request := peers.MustValue(http.NewRequestWithContext(peers.WithTimeout(t), "POST",
			m.URL()+"/v3/kvorum/describe", strings.NewReader(body)))(t)
		if user != "" {
			login := peers.MustValue(m.Client(t).Authenticate(peers.WithTimeout(t), user, "se:cret"))(t)
			request.Header.Set("Authorization", login.Token)
		}
		response := peers.MustValue(http.DefaultClient.Do(request))(t)
		defer response.Body.Close()
		text := string(peers.MustValue(io.ReadAll(response.Body))(t))
		expectPart(t, text, `"max-txn-ops"`)
		return strings.Contains(text, `"data-dir"`)
	}
	const all = `{"with_settings":true}`
	if hasSettings("", "{}") || !hasSettings("", all) {
		t.Error("without authentication, the request alone must decide")
	}
	enableAuth(t, m)
	if hasSettings("guest", all) || !hasSettings("root", all) {
		t.Error("with authentication, only root may read the settings")
	}
}

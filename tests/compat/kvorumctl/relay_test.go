package kvorumctl

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

const (
	asRoot   = "--user=root:se:cret"
	allThree = "voter voter voter:"
)

func plainSite(int) peers.Site { return peers.Site{} }

// startHidden starts members that all advertise `url`, so that only a forwarder leads to them.
func startHidden(t *testing.T, url string, site func(int) peers.Site, programs []peers.Program,
	flags ...string,
) []*peers.Server {
	c := peers.NewClusterAt(t, site, programs, append(flags, "--bcrypt-cost=4")...)
	for _, m := range c.Members {
		m.AddFlags("--advertise-client-urls=" + url)
		if m.Program == ours {
			m.AddFlags("--audit-log=" + auditLog(m))
		}
	}
	c.Start()
	return c.Members
}

func auditLog(m *peers.Server) string { return filepath.Clean(m.DataDir) + "-audit.log" }

// runJSON runs a command that must exit with `code`, and returns its output.
func runJSON(t *testing.T, code int, args ...string) string {
	t.Helper()
	got := run(t, kvorumctlPath(t), nil, "", slices.Concat(args, longTimeouts, []string{"-w=json"})...)
	if got.code != code {
		t.Fatalf("%q: want exit code %d: %+v", args, code, got)
	}
	return got.stdout
}

func runTop(t *testing.T, code int, args ...string) string {
	t.Helper()
	return runJSON(t, code, words("top --once --interval=100ms", args...)...)
}

func expectCount(t *testing.T, text, part string, count int) {
	t.Helper()
	if got := strings.Count(text, part); got != count {
		t.Errorf("%q occurs %d times instead of %d in:\n%s", part, got, count, text)
	}
}

// post sends an HTTP request. Each header has the form "Name: value".
func post(ctx context.Context, url, body string, headers ...string) reply {
	request, err := http.NewRequestWithContext(ctx, "POST", url, strings.NewReader(body))
	if err != nil {
		return reply{body: err.Error()}
	}
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		request.Header.Set(name, value)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return reply{body: err.Error()}
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body) // An incomplete body fails the caller's comparison.
	return reply{response.StatusCode, string(text), response.Header}
}

// relay has member `via` relay `request`, a field of RelayRequest in JSON, to the member `id`.
func relay(ctx context.Context, via *peers.Server, id uint64, request string, headers ...string) reply {
	body := fmt.Sprintf(`{"member_id":"%d",%s}`, id, request)
	return post(ctx, via.URL()+"/v3/kvorum/relay", body, headers...)
}

// idOf requires that authentication is disabled.
func idOf(t *testing.T, m *peers.Server) uint64 { return peers.Status(m.Client(t)).Header.MemberId }

func TestRelayCompletesEachCommandThroughOneEndpoint(t *testing.T) {
	t.Parallel()
	secret := filepath.Join(t.TempDir(), "secret")
	peers.Must(t, os.WriteFile(secret, []byte(strings.Repeat("k", 32)), 0o600))
	for _, tokens := range []string{"simple", "jwt,sign-method=HS256,priv-key=" + secret} {
		kind, _, _ := strings.Cut(tokens, ",")
		t.Run(kind, func(t *testing.T) {
			if kind == "jwt" {
				peers.FullOnly(t)
			}
			t.Parallel()
			// The advertised URL leads to another cluster, as localhost does at the near end of a tunnel.
			foreign := forward(t, peers.StartKvorum(t))
			m := startHidden(t, "http://"+foreign.addr, plainSite, []peers.Program{ours, ours, ours},
				"--auth-token="+tokens)
			for _, member := range m {
				peers.MustValue(member.Client(t).Put(peers.WithTimeout(t), "k", "v"))(t)
			}
			relaying, answering := idOf(t, m[0]), idOf(t, m[1])
			enableAuth(t, m[0])

			tunnel := forward(t, m[0])
			for _, entry := range []*forwarder{tunnel, forward(t, m...)} {
				awaitStatus(t, allThree, entry.flag(), asRoot)
				expectCount(t, runTop(t, 0, entry.flag(), asRoot), `"error":null`, 3)
				expectCount(t, runJSON(t, 0, "history", "k", entry.flag(), asRoot), `"method":"Put"`, 3)
			}
			c := startConsole(t, tunnel.flag(), asRoot)
			c.send("POST", "/v3/kvorum/relay", fmt.Sprintf(`{"member_id":"%d","traffic":{}}`, answering),
				"X-Console-Endpoint: "+tunnel.addr).expect(t, 200, fmt.Sprintf(`"member_id":"%d"`, answering))
			c.send("POST", "/v3/maintenance/status", "{}", "X-Console-Endpoint: "+foreign.addr).
				expect(t, 502, "another cluster")

			// The answering member checks the permission, and audits the denial.
			run(t, kvorumctlPath(t), nil, "", words("top --once --user=guest:se:cret "+tunnel.flag(),
				longTimeouts...)...)
			peers.Eventually(t, func() string {
				log := string(peers.MustValue(os.ReadFile(auditLog(m[1])))(t))
				for line := range strings.Lines(log) {
					if strings.Contains(line, `"user":"guest","address":"127.0.0.1:`) &&
						strings.Contains(line, `"result":"permission denied"`) &&
						strings.Contains(line, fmt.Sprintf(`"relayed_by":"%x"`, relaying)) {
						return ""
					}
				}
				return "no denial is recorded in:\n" + log
			})

			m[2].Kill()
			awaitStatus(t, "voter voter unreachable: member-unreachable quorum-at-risk", tunnel.flag(),
				asRoot).expectSummary(t, "did not respond at "+m[2].PeerURL)
			if !tunnel.hasReceived("token") || foreign.hasReceived("token") || foreign.hasReceived("se:cret") {
				t.Error("only this cluster may receive credentials")
			}
		})
	}
}

func TestRelayEndsTheWaitForAnAdvertisedURL(t *testing.T) {
	t.Parallel()
	m := startHidden(t, "http://"+silentAddr(t), plainSite, []peers.Program{ours, ours, ours})
	awaitStatus(t, allThree, forward(t, m[0]).flag(), "--dial-timeout=1h")
}

// An advertised URL must name its cluster before it receives the token.
func TestRelayIsNotNeededToCheckAnAdvertisedURL(t *testing.T) {
	t.Parallel()
	for name, program := range map[string]peers.Program{"kvorum": ours, "etcd": etcd, "3.5": peers.Etcd35Program} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := peers.NewClusterAt(t, plainSite, []peers.Program{program, program}, "--bcrypt-cost=4")
			m := c.Members
			if program == ours {
				m[0].AddFlags("--audit-log=" + auditLog(m[0]))
				m[1].AddFlags("--audit-log=" + auditLog(m[1]))
			}
			c.Start()
			enableAuth(t, m[0])
			awaitStatus(t, "voter voter: even-voters", endpoints(m[0]), asRoot)
			if program == ours {
				m[1].Stop()
				expectCount(t, string(peers.MustValue(os.ReadFile(auditLog(m[1])))(t)), `"method":"Watch"`, 0)
			}
		})
	}
}

func TestRelayOfCertificateUsers(t *testing.T) {
	t.Parallel()
	for _, peerTLS := range []bool{true, false} {
		t.Run(fmt.Sprint("peer mTLS ", peerTLS), func(t *testing.T) {
			t.Parallel()
			ca := peers.NewAuthority(t)
			site := func(i int) peers.Site {
				s := ca.Site(i)
				if !peerTLS {
					s.PeerTLS, s.Flags = false, s.Flags[:4]
				}
				return s
			}
			m := startHidden(t, "https://"+peers.FreeAddr(t), site, []peers.Program{ours, ours, ours},
				"--client-cert-auth")
			tunnel := append(tlsFlags(ca), forward(t, m[0]).flag())
			awaitStatus(t, allThree, tunnel...)
			enableAuth(t, m[0])
			awaitStatus(t, allThree, append(tunnel, "--user=guest:se:cret")...)
			if peerTLS {
				awaitStatus(t, allThree, tunnel...)
				expectCount(t, runTop(t, 0, tunnel...), `"error":null`, 3)
				return
			}
			awaitStatus(t, "voter running running: member-incomplete member-incomplete", tunnel...).
				expectSummary(t, "only over mTLS between the members")
			expectCount(t, runTop(t, 10, tunnel...), "only over mTLS between the members", 2)
			awaitStatus(t, allThree, append(tlsFlags(ca), forward(t, m...).flag())...)
		})
	}
}

func TestRelayWithMembersThatLackIt(t *testing.T) {
	t.Parallel()
	m := startHidden(t, "http://"+peers.FreeAddr(t), plainSite, []peers.Program{ours, ours, etcd})
	tunnel := forward(t, m[0]).flag()
	awaitStatus(t, "voter voter running: member-incomplete", tunnel).
		expectSummary(t, "runs etcd")
	remedy := awaitRemedy(t, "member-incomplete", "", tunnel)
	direct := tryQuoted(t, remedy, "kvorumctl status", nil, endpoints(m...))
	expectCount(t, direct.stdout, " follower │", 2)
	expectCount(t, runTop(t, 10, tunnel), `"error":null`, 2)
	// The member may have an audit log, so the history is incomplete.
	peers.MustValue(m[2].Client(t).Put(peers.WithTimeout(t), "k", "v"))(t)
	expectCount(t, runJSON(t, 10, "history", "k", tunnel), `"auditLog":"failed"`, 1)

	// A balancer leads to that member too, and need not begin with one that can relay.
	balancer := forward(t, m...).flag()
	for range m {
		var r report
		peers.Must(t, json.Unmarshal([]byte(runStatus(t, "-w=json", balancer).stdout), &r))
		if !strings.HasPrefix(r.outline(), allThree) {
			t.Errorf("through a balancer: %+v", r)
		}
	}
}

func TestRelayToAndFromTheFormerRelease(t *testing.T) {
	t.Parallel()
	programs := []peers.Program{ours, ours, peers.FormerKvorumProgram}
	for _, m := range startHidden(t, "http://"+peers.FreeAddr(t), plainSite, programs)[1:] {
		tunnel := forward(t, m).flag()
		awaitStatus(t, allThree, tunnel)
		expectCount(t, runTop(t, 0, tunnel), `"error":null`, 3)
	}
}

func TestRelayGivesNothingToAStrangerOnThePeerPort(t *testing.T) {
	t.Parallel()
	m := startHidden(t, "http://"+peers.FreeAddr(t), plainSite, []peers.Program{ours, ours})
	header := peers.MustValue(m[1].Client(t).Put(peers.WithTimeout(t), "secret-key", "v"))(t).Header
	ids, ctx := []uint64{idOf(t, m[0]), header.MemberId}, t.Context()
	const search = `"audit_search":{"key":"c2VjcmV0LWtleQ=="}`
	relay(ctx, m[0], ids[1], search).expect(t, 200, `"method":"Put"`)

	forged := []string{
		fmt.Sprintf("X-Etcd-Cluster-ID: %x", header.ClusterId),
		fmt.Sprintf("X-Kvorum-From: %x", ids[0]), fmt.Sprintf("X-Kvorum-To: %x", ids[1]),
		"X-Kvorum-Ticket: " + base64.StdEncoding.EncodeToString(make([]byte, 16)),
		"X-Kvorum-Certificate: cm9vdA==", "X-Kvorum-Certificate-User: true",
	}
	peer, body := m[1].PeerURL, `{"member_id":"`+strconv.FormatUint(ids[1], 10)+`",`+search+"}"
	post(ctx, peer+"/kvorum/relay/announce", body, forged...).expect(t, 502, "cannot fetch")
	post(ctx, peer+"/kvorum/relay/announce", body).expect(t, 400, "malformed")
	post(ctx, peer+"/kvorum/relay/fetch", "", forged...).expect(t, 403, "unknown ticket")
	post(ctx, peer+"/v3/kvorum/relay", body).expect(t, 404, "not found")

	// The response is the same for a valid and an invalid token.
	enableAuth(t, m[0])
	var login struct{ Token string }
	peers.Must(t, json.Unmarshal([]byte(post(ctx, m[0].URL()+"/v3/auth/authenticate", guestLogin).body), &login))
	for _, token := range []string{login.Token, "invalid"} {
		encoded := "X-Kvorum-Token: " + base64.StdEncoding.EncodeToString([]byte(token))
		post(ctx, peer+"/kvorum/relay/announce", body, append(forged, encoded, "Authorization: "+token)...).
			expect(t, 502, "cannot fetch")
	}
	relay(ctx, m[0], ids[1], `"status":{}`).expect(t, 400, "user name is empty")
	relay(ctx, m[0], ids[1], `"status":{}`, "Authorization: "+login.Token).expect(t, 200, "dbSize")
}

func TestRelayedSamplesAreCancelledAndBlockNothing(t *testing.T) {
	t.Parallel()
	m := peers.StartCluster(t, []peers.Program{ours, ours}).Members
	id, ctx := idOf(t, m[1]), t.Context()
	relay(ctx, m[0], 1, `"status":{}`).expect(t, 404, "kvorum: relay: member 1 not found")
	relay(ctx, m[0], id, `"require_leader":true`).expect(t, 400, "no request")

	// A member runs 8 samples, so the first response is the rejection of the ninth.
	startSamples := func(ctx context.Context) chan reply {
		replies := make(chan reply, 9)
		for range cap(replies) {
			go func() { replies <- relay(ctx, m[0], id, `"activity":{"duration_milliseconds":60000}`) }()
		}
		(<-replies).expect(t, 429, "too many activity samples")
		return replies
	}
	sampling, disconnect := context.WithCancel(ctx)
	defer disconnect()
	startSamples(sampling)
	lease := peers.MustValue(m[0].Client(t).Grant(peers.WithTimeout(t), 600))(t).ID
	for _, member := range m {
		peers.MustValue(member.Client(t).KeepAliveOnce(peers.WithTimeout(t), lease))(t)
	}
	relay(ctx, m[0], id, `"member_list":{"linearizable":true}`).expect(t, 200, m[1].PeerURL)
	disconnect()
	peers.Eventually(t, func() string {
		return post(ctx, m[1].URL()+"/v3/kvorum/activity", `{"duration_milliseconds":100}`).mismatch(200, "")
	})

	peers.MustValue(m[1].Client(t).Put(peers.WithTimeout(t), "k", "v"))(t)
	relay(ctx, m[0], id, `"traffic":{"window_seconds":-1}`).expect(t, 400, "negative")
	peers.Eventually(t, func() string { return relay(ctx, m[0], id, `"traffic":{}`).mismatch(200, `"writes":"1"`) })
	relay(ctx, m[0], id, `"traffic":{"window_seconds":"9223372036854775807"}`).expect(t, 200, "fsync_bounds")

	replies := startSamples(ctx)
	m[1].Stop()
	ended := <-replies
	for ended.status == 429 { // Not all earlier samples may have been cancelled in time.
		ended = <-replies
	}
	ended.expect(t, 503, "did not respond")
}

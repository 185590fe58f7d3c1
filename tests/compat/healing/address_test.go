package healing

// Tests a member whose advertised peer URL differs from the one in the membership.

import (
	"context"
	"encoding/json"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"kvorum/tests/compat/peers"
)

const outdatedURLError = "recorded peer URL does not reach it"

// stoppedSingleMember returns a single-member cluster that has run once.
func stoppedSingleMember(t *testing.T, flags ...string) (*cluster, *member) {
	c := newClusterAt(t, plainSite, kvorums(1), flags...).start()
	c.members[0].Stop()
	return c, c.members[0]
}

// startAt starts the member with other peer URLs, and leaves the membership unchanged.
func (m *member) startAt(urls string) {
	m.PeerURL = urls
	m.AddFlags("--listen-peer-urls="+urls, "--initial-advertise-peer-urls="+urls)
	m.Start()
}

// updateCommand returns the command in the remedy of peer-url-outdated, or "" without that finding.
func (m *member) updateCommand() string {
	var status struct {
		Findings []struct{ Code, Remedy string }
	}
	peers.Must(m.t, json.Unmarshal(m.kvorumctl("status", "-w", "json"), &status))
	for _, finding := range status.Findings {
		if finding.Code == "peer-url-outdated" {
			return regexp.MustCompile("`(.*?)`").FindStringSubmatch(finding.Remedy)[1]
		}
	}
	return ""
}

// addVoter adds a voter that never starts, and waits longer than the check of the peer URLs.
func (m *member) addVoter() error {
	ctx, cancel := context.WithTimeout(m.t.Context(), peers.WaitTimeout)
	defer cancel()
	request := &pb.MemberAddRequest{PeerURLs: []string{"http://" + peers.FreeAddr(m.t)}}
	_, err := m.MemberAdd(ctx, request, grpc.WaitForReady(true))
	return err
}

func (m *member) expectVoterRefused() {
	m.t.Helper()
	if err := m.addVoter(); err == nil || !strings.Contains(err.Error(), outdatedURLError) {
		m.t.Fatalf("member add: got %v; want %q", err, outdatedURLError)
	}
}

// runPrintedUpdate runs the command that the status and the server log print.
func (m *member) runPrintedUpdate() {
	m.t.Helper()
	m.awaitFinding("peer-url-outdated")
	command := m.updateCommand()
	if m.LoggedPart("`"+command+"`") == 0 {
		m.t.Errorf("the server log lacks %q", command)
	}
	m.shell(filepath.Dir(peers.Tool(m.t, "etcdctl"))+"/"+command).expect(0, "updated")
	m.awaitStatusText("member update", false)
	if urls := m.membership()[0].PeerURLs; strings.Join(urls, ",") != m.PeerURL {
		m.t.Fatalf("the peer URLs are %v; want %s", urls, m.PeerURL)
	}
}

func listenAtURL(t *testing.T, address string) net.Listener {
	listener, err := net.Listen("tcp", strings.TrimPrefix(address, "http://"))
	peers.Must(t, err)
	t.Cleanup(func() { listener.Close() })
	return listener
}

// forwardEtcdRequests serves a proxy that knows only etcd's Raft paths and headers.
func forwardEtcdRequests(t *testing.T, from, to string) {
	target, err := url.Parse(to)
	peers.Must(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ModifyResponse = func(response *http.Response) error {
		response.Header.Del("X-Kvorum-Incarnation")
		return nil
	}
	routes := http.NewServeMux()
	routes.Handle("/raft/", proxy)
	listener := listenAtURL(t, from)
	go func() { _ = http.Serve(listener, routes) }()
}

func TestOutdatedPeerURLBlocksGrowthUntilThePrintedUpdate(t *testing.T) {
	t.Parallel()
	c, m := stoppedSingleMember(t)
	m.startAt("http://" + peers.FreeAddr(t))
	m.expectVoterRefused()
	m.put("key", "kept")
	m.runPrintedUpdate()

	second := c.newMember("--initial-cluster-state=existing")
	retry(t, m.MemberAdd, &pb.MemberAddRequest{PeerURLs: []string{second.PeerURL}})
	second.Launch()
	awaitVoters(t, m, second)
}

// Each case prepares the old address of a stopped member, and returns its new URLs.
func TestOutdatedPeerURLIsFound(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(*testing.T, *cluster, *member) string{
		"Timeout": func(t *testing.T, _ *cluster, m *member) string {
			listenAtURL(t, m.PeerURL) // It accepts no connection.
			return "http://" + peers.FreeAddr(t)
		},
		"Clone": func(t *testing.T, c *cluster, m *member) string {
			clone := c.newMember("--listen-peer-urls="+m.PeerURL, "--initial-advertise-peer-urls="+m.PeerURL)
			peers.Must(t, os.CopyFS(clone.DataDir, os.DirFS(m.DataDir)))
			clone.Start()
			return "http://" + peers.FreeAddr(t)
		},
		"Etcd": func(t *testing.T, _ *cluster, m *member) string {
			peers.StartReference(t, "--listen-peer-urls="+m.PeerURL)
			return "http://" + peers.FreeAddr(t)
		},
		"Scheme": func(t *testing.T, _ *cluster, m *member) string {
			m.AddFlags(peerTLS(mainCA(t), 0)...)
			return strings.Replace(m.PeerURL, "http:", "https:", 1)
		},
		"SeveralWithAUnixSocket": func(t *testing.T, _ *cluster, m *member) string {
			m.Wrap("env", "--chdir="+t.TempDir())
			return "http://" + peers.FreeAddr(t) + ",unix://peer:1"
		},
		"OnlyAUnixSocket": func(t *testing.T, _ *cluster, m *member) string {
			m.Wrap("env", "--chdir="+t.TempDir())
			return "unix://peer:1"
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, m := stoppedSingleMember(t)
			m.startAt(prepare(t, c, m))
			m.expectVoterRefused()
			m.runPrintedUpdate()
		})
	}
}

func TestOutdatedPeerURLEndsWhenAProxyForwardsIt(t *testing.T) {
	t.Parallel()
	_, m := stoppedSingleMember(t)
	recorded := m.PeerURL
	m.startAt("http://" + peers.FreeAddr(t))
	m.awaitFinding("peer-url-outdated")
	forwardEtcdRequests(t, recorded, m.PeerURL)
	m.awaitStatusText("member update", false)
	peers.Must(t, m.addVoter())
}

// This runs the other half of the remedy.
func TestOutdatedPeerURLEndsWithTheMove(t *testing.T) {
	t.Parallel()
	m := newClusterAt(t, plainSite, kvorums(1)).start().members[0]
	moved := "http://" + peers.FreeAddr(t)
	retry(t, m.MemberUpdate, &pb.MemberUpdateRequest{ID: m.id(), PeerURLs: []string{moved}})
	m.expectVoterRefused()
	m.Stop()
	m.startAt(moved)
	peers.Must(t, m.addVoter())
}

func TestOutdatedPeerURLNeedsProof(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string]func(t *testing.T, urls string) []string{
		"NoURLWorksFromHere": func(t *testing.T, _ string) []string {
			return []string{"--initial-advertise-peer-urls=http://" + peers.FreeAddr(t)}
		},
		"OwnCertificateIsRejected": func(t *testing.T, urls string) []string {
			return append(peerTLS(mainCA(t), 0), "--peer-cert-allowed-cn=other", "--listen-peer-urls="+urls)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newClusterAt(t, plainSite, kvorums(1)).start().members[0]
			recorded := "https://" + peers.FreeAddr(t)
			retry(t, m.MemberUpdate, &pb.MemberUpdateRequest{ID: m.id(), PeerURLs: []string{recorded}})
			m.Stop()
			m.AddFlags(flags(t, m.PeerURL+","+recorded)...)
			m.Start()
			peers.Must(t, m.addVoter())
		})
	}
}

// The newcomer is only a learner while it waits, so the cluster keeps its quorum.
func TestOutdatedPeerURLPostponesAnAutoJoin(t *testing.T) {
	t.Parallel()
	c, m := stoppedSingleMember(t, "--auto-join", "--auto-join-bootstrap")
	m.startAt("http://" + peers.FreeAddr(t))
	m.awaitFinding("peer-url-outdated")
	second := c.newMember()
	second.Launch()
	second.awaitWaiting("id_unverified")
	m.shell(filepath.Dir(peers.Tool(t, "etcdctl"))+"/"+m.updateCommand()).expect(0, "updated")
	awaitVoters(t, m, second)
}

func TestRecoverQuorumKeepsAPeerURLThatWorks(t *testing.T) {
	t.Parallel()
	c := newClusterAt(t, plainSite, kvorums(2)).start()
	m := c.members[0]
	c.members[1].Kill()
	m.Kill()
	added := "http://" + peers.FreeAddr(t)
	m.AddFlags("--listen-peer-urls="+m.PeerURL+","+added, "--initial-advertise-peer-urls="+added)
	m.Launch()
	m.recoverQuorum("--yes", 0)
	if m.entryOf(m) == nil {
		t.Errorf("the peer URL has changed: %v", m.membership())
	}
}

func TestOutdatedPeerURLOfOneAmongThree(t *testing.T) {
	t.Parallel()
	c := newClusterAt(t, plainSite, kvorums(3)).start()
	m := c.members[2]
	m.WaitReady() // The cluster version cannot rise while the leader cannot dial a member.
	m.Stop()
	m.startAt("http://" + peers.FreeAddr(t))
	m.awaitFinding("link-down")
	m.shell(filepath.Dir(peers.Tool(t, "etcdctl"))+"/"+m.updateCommand()).expect(0, "updated")
	m.awaitStatusText("member update", false)
	m.awaitStatusText("cannot connect", false)
}

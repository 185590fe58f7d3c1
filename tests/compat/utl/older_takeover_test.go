package utl

import (
	"context"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"

	"kvorum/tests/compat/peers"
)

// rareCommits makes etcd commit its bbolt file only when a request forces it to, so that a kill
// leaves the later entries only in the WAL.
const rareCommits = "--backend-batch-interval=1h"

// startWithHistory starts three members with TLS and authentication. The third was a learner, and a
// fourth was removed.
func startWithHistory(t *testing.T, program peers.Program, flags ...string) *peers.Cluster {
	t.Helper()
	authority := peers.NewAuthority(t)
	site := func(member int) peers.Site {
		s := authority.Site(member)
		s.User, s.Password = "root", "secret"
		return s
	}
	c := peers.StartClusterAt(t, site, []peers.Program{program, program},
		append(flags, "--strict-reconfig-check=false", "--bcrypt-cost=4")...)
	client := c.Members[0].Client(t)
	removed, err := client.MemberAddAsLearner(peers.WithTimeout(t), []string{"https://127.0.0.1:20381"})
	must(removed, err)(t)
	finishMemberChange(t, client)
	must(client.MemberRemove(peers.WithTimeout(t), removed.Member.ID))(t)
	finishMemberChange(t, client)

	// The new member validates its --initial-cluster against either peer.
	third := c.NewMember(program, c.Members...)
	learner, err := client.MemberAddAsLearner(peers.WithTimeout(t), []string{third.PeerURL})
	must(learner, err)(t)
	finishMemberChange(t, client)
	must(c.Members[1].Client(t).Get(peers.WithTimeout(t), "any"))(t)
	third.Launch()
	peers.Eventually(t, func() string {
		_, err := client.MemberPromote(peers.WithTimeout(t), learner.Member.ID)
		return errorText(err)
	})
	third.WaitReady()
	fill(t, c.Members[0], true)
	enableAuth(t, client)
	return c
}

// finishMemberChange commits an entry that changes nothing. Older etcd can respond to a membership
// change before the leader's Raft has marked it as applied, and until then Raft drops the next change.
func finishMemberChange(t *testing.T, client *clientv3.Client) {
	t.Helper()
	must(client.Delete(peers.WithTimeout(t), "absent"))(t)
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func enableAuth(t *testing.T, client *clientv3.Client) {
	t.Helper()
	ctx := peers.WithTimeout(t)
	must(client.UserAdd(ctx, "root", "secret"))(t)
	must(client.UserGrantRole(ctx, "root", "root"))(t)
	must(client.AuthEnable(ctx))(t)
}

// putBlindly writes the key "blind" with a txn that older releases permit and kvorum denies.
func putBlindly(t *testing.T, s *peers.Server) {
	t.Helper()
	root, ctx := s.Client(t), peers.WithTimeout(t)
	must(root.RoleAdd(ctx, "writer"))(t)
	must(root.RoleGrantPermission(ctx, "writer", "blind", "", clientv3.PermissionType(clientv3.PermWrite)))(t)
	must(root.UserAdd(ctx, "writer", "pw"))(t)
	must(root.UserGrantRole(ctx, "writer", "writer"))(t)
	must(logIn(t, s, "writer", "pw").Txn(ctx).Then(clientv3.OpPut("blind", "1", clientv3.WithPrevKV())).Commit())(t)
}

func logIn(t *testing.T, s *peers.Server, user, password string) *clientv3.Client {
	t.Helper()
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{s.Addr}, TLS: s.ClientTLS(),
		DialTimeout: peers.CallTimeout, Username: user, Password: password})
	if err != nil {
		t.Fatalf("%s cannot log in at %s: %v", user, s.Name, err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}

// stateWithMembers is state, followed by the member list.
func stateWithMembers(t *testing.T, s *peers.Server) []proto.Message {
	t.Helper()
	all := state(t, s)
	list, err := s.Client(t).MemberList(peers.WithTimeout(t))
	must(list, err)(t)
	return append(all, &pb.MemberListResponse{Members: list.Members})
}

// expectRefusal starts kvorum, which must exit with the reason and leave etcd's files unchanged.
func expectRefusal(t *testing.T, s *peers.Server, reason string) {
	t.Helper()
	before, program := contentsOf(t, s.DataDir), s.Program
	s.Becomes(peers.KvorumProgram)
	s.Launch()
	if code := s.WaitExit(); code != 1 || s.LoggedPart(reason) == 0 {
		t.Fatalf("exit code %d, want 1 and %q: %s", code, reason, s.LastLine("failed to start"))
	}
	after := contentsOf(t, s.DataDir)
	for path, content := range before {
		if after[path] != content {
			t.Errorf("%s was changed", path)
		}
	}
	s.Becomes(program)
}

func expectPreflight(t *testing.T, s *peers.Server, code int, texts ...string) {
	t.Helper()
	cmd := exec.Command(peers.Kvorum(t), "--preflight", "--data-dir="+s.DataDir)
	cmd.Env = []string{}
	out, _ := cmd.CombinedOutput()
	for _, text := range texts {
		if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), text) {
			t.Errorf("%v, want exit code %d and %q:\n%s", cmd.ProcessState, code, text, out)
		}
	}
}

func TestEtcd34ClusterIsConvertedAfterKillsAtDifferentIndexes(t *testing.T) {
	t.Parallel()
	c := startWithHistory(t, peers.Etcd34Program, rareCommits)
	majority, lagging := c.Members[:2], c.Members[2]
	lagging.Kill()
	for _, m := range majority {
		m.WaitReady()
	}
	putBlindly(t, majority[0])
	root, ctx := majority[0].Client(t), peers.WithTimeout(t)
	must(root.Compact(ctx, 260, clientv3.WithCompactPhysical()))(t) // This commits the bbolt file.
	must(root.UserAdd(ctx, "late", "only in the WAL"))(t)
	must(root.Put(ctx, "late", "1"))(t)
	want := stateWithMembers(t, majority[1])
	sameState(t, want, stateWithMembers(t, majority[0]))

	majority[0].Kill()
	expectRefusal(t, majority[0], "is running etcd 3.4.")
	majority[1].Kill()
	for _, m := range majority {
		c.Run(m, peers.KvorumProgram)
		m.Launch()
	}
	for _, m := range majority {
		m.WaitReady()
	}

	// A member of 3.4 that starts again receives nothing from kvorum.
	lagging.Launch()
	peers.Eventually(t, func() string {
		if lagging.LoggedPart("local version is too low") < 4 || lagging.LoggedPart("request sent was ignored") == 0 {
			return "etcd 3.4 and kvorum have not rejected each other"
		}
		return ""
	})
	lagging.Kill()
	if lagging.LoggedPart("panic") > 0 {
		t.Fatal(lagging.LastLine("panic"))
	}

	c.Run(lagging, peers.KvorumProgram)
	lagging.Start()
	for _, m := range c.Members {
		sameState(t, want, stateWithMembers(t, m))
		logIn(t, m, "late", "only in the WAL")
		logIn(t, m, "writer", "pw")
	}

	for _, m := range c.Members {
		m.Kill()
		c.Run(m, peers.Etcd34Program)
		m.AddFlags("--data-dir=" + filepath.Join(m.DataDir, "member", "etcd-original"))
	}
	c.Start()
	for _, m := range c.Members {
		sameState(t, want, stateWithMembers(t, m))
	}
}

// writeInBackground puts new keys until the returned function is called, which returns the keys whose
// puts were acknowledged.
func writeInBackground(client *clientv3.Client) func() []string {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan []string, 1)
	go func() {
		var acknowledged []string
		pace := time.NewTicker(20 * time.Millisecond)
		defer pace.Stop()
		for i := 0; ctx.Err() == nil; i++ {
			<-pace.C
			key := fmt.Sprint("load/", i)
			// A cancelled put could still be applied while the members are being compared.
			call, end := context.WithTimeout(context.Background(), time.Second)
			if _, err := client.Put(call, key, "1"); err == nil {
				acknowledged = append(acknowledged, key)
			}
			end()
		}
		done <- acknowledged
	}()
	return func() []string {
		cancel()
		return <-done
	}
}

func TestOlderClusterIsConvertedInPlaceAndBack(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name          string
		program       peers.Program
		version       string
		converted     int // At version 3.6, converting the last member would end the way back.
		snapshotCount string
		fullOnly      bool
	}{
		{"3.5.16", peers.Etcd3516Program, "3.5.0", 3, "100000", false},
		{"3.5.16 with snap files", peers.Etcd3516Program, "3.5.0", 3, "100", true},
		{"latest 3.5", peers.Etcd3537Program, "3.5.0", 3, "100", true},
		{"3.6.8", peers.Etcd368Program, "3.6.0", 2, "100", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.fullOnly {
				peers.FullOnly(t)
			}
			cluster := startWithHistory(t, c.program, "--snapshot-count="+c.snapshotCount)
			before := stateWithMembers(t, cluster.Members[2])
			stop := writeInBackground(cluster.Client(t, cluster.Members...))
			expectSameMembers := func() {
				t.Helper()
				for _, m := range cluster.Members {
					sameState(t, before[len(before)-1:], stateWithMembers(t, m)[len(before)-1:])
				}
			}
			for _, program := range []peers.Program{peers.KvorumProgram, c.program} {
				for i, m := range cluster.Members[:c.converted] {
					if i == 0 {
						m.Kill()
					} else {
						m.Stop()
					}
					cluster.Run(m, program)
					m.ExpectClusterVersion(c.version)
					m.Start()
					peers.Eventually(t, func() string {
						if m.Logged("The server is ready to downgrade") == 0 {
							return m.Name + " has not written the bbolt file"
						}
						return ""
					})
				}
				expectSameMembers()
			}
			acknowledged := stop()
			// This put follows any that has timed out.
			must(cluster.Members[0].Client(t).Put(peers.WithTimeout(t), "last", "1"))(t)
			want := stateWithMembers(t, cluster.Members[0])
			for _, m := range cluster.Members[1:] {
				sameState(t, want, stateWithMembers(t, m))
			}
			stored := map[string]bool{}
			for _, kv := range want[0].(*pb.RangeResponse).Kvs {
				stored[string(kv.Key)] = true
			}
			for _, key := range acknowledged {
				if !stored[key] {
					t.Errorf("the acknowledged key %s is lost", key)
				}
			}
			if len(acknowledged) == 0 {
				t.Error("no write was acknowledged")
			}
		})
	}
}

func v2Request(t *testing.T, s *peers.Server, method, path string) {
	t.Helper()
	request, err := http.NewRequestWithContext(peers.WithTimeout(t), method, s.URL()+"/v2/keys/"+path, nil)
	must(request, err)(t)
	response, err := http.DefaultClient.Do(request)
	must(response, err)(t)
	response.Body.Close()
	if response.StatusCode >= 300 {
		t.Fatalf("%s %s: %s", method, path, response.Status)
	}
}

func TestV2DataIsRefusedUntilItIsDeleted(t *testing.T) {
	for release, snapshotCount := range map[string]string{"3.4": "100000", "3.5": "1"} {
		t.Run(release, func(t *testing.T) {
			t.Setenv("ETCD_ENABLE_V2", "true")
			s := peers.StartFormer(t, release, "--snapshot-count="+snapshotCount)
			s.Becomes(map[string]peers.Program{"3.4": peers.Etcd34Program, "3.5": peers.Etcd35Program}[release])
			for _, key := range []string{"service/leader", "service/members/a", "service/members/b"} {
				v2Request(t, s, http.MethodPut, key+"?value=1")
			}
			fill(t, s, false)
			want := state(t, s)
			const count = "3 v2 keys, 0 v2 users"
			expectPreflight(t, s, 1, count, "Cluster version: "+release, "because etcd is running")
			s.Stop()
			expectPreflight(t, s, 1, count, "Route: in place")
			t.Setenv("ETCD_ENABLE_V2", "false")
			expectRefusal(t, s, count)

			t.Setenv("ETCD_ENABLE_V2", "true")
			s.Start()
			v2Request(t, s, http.MethodDelete, "service?recursive=true")
			s.Stop()
			expectPreflight(t, s, 0, "No obstacle was found.", "Disk space: up to")
			t.Setenv("ETCD_ENABLE_V2", "false")
			becomeKvorum(s, release)
			s.Start()
			sameState(t, want, state(t, s))
			expectPreflight(t, s, 0, "Route: none is needed")
		})
	}
}

func TestAnEntryThatOnlyEtcdPermitsIsLeftToEtcd(t *testing.T) {
	t.Parallel()
	site := func(int) peers.Site { return peers.Site{User: "root", Password: "secret"} }
	c := peers.StartClusterAt(t, site, []peers.Program{peers.Etcd3516Program}, rareCommits, "--bcrypt-cost=4")
	s := c.Members[0]
	enableAuth(t, s.Client(t))
	putBlindly(t, s)
	s.Kill()
	expectRefusal(t, s, "does not check the permissions for prev_kv")

	s.AddFlags("--snapshot-count=1")
	s.Start()
	s.Stop()
	becomeKvorum(s, "3.5")
	s.Start()
	if got, err := s.Client(t).Get(peers.WithTimeout(t), "blind"); err != nil || got.Count != 1 {
		t.Errorf("the acknowledged key is lost: %v, %v", got, err)
	}
}

package audit

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/gorilla/websocket"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum/tests/compat/peers"
)

func TestRecordsOfEachKindOfRequest(t *testing.T) {
	t.Parallel()
	path := newLogPath(t)
	m := peers.StartKvorum(t, "--audit-log="+path, "--bcrypt-cost=4",
		"--audit-log-read-prefixes=/s/", "--audit-log-exclude-prefixes=/x/,hidden")
	ctx, expect := peers.WithTimeout(t), follow(t, path)
	call := func(route, token string, body object) string {
		return post(t, http.DefaultClient, m.URL()+"/v3/"+route, token, body)
	}
	enableAuth(t, m.Client(t), "alice")
	expect("start", "change RoleAdd ok writer", "change RoleGrantPermission ok writer",
		"change UserAdd ok alice", "change UserGrantRole ok alice writer",
		"change UserAdd ok root", "change UserGrantRole ok root root", "change AuthEnable ok")
	alice, root := login(t, m, "alice"), login(t, m, "root")
	token := peers.MustValue(alice.Authenticate(ctx, "alice", secret))(t).Token
	rootToken := peers.MustValue(root.Authenticate(ctx, "root", secret))(t).Token

	t.Log("exclusions and requests without an effect")
	peers.MustValue(alice.Put(ctx, "/x/k", secret))(t)
	peers.MustValue(alice.Delete(ctx, "/missing"))(t)
	peers.MustValue(alice.Get(ctx, "/other"))(t)
	peers.MustValue(root.AlarmList(ctx))(t)
	peers.MustValue(alice.Txn(ctx).Then(clientv3.OpPut("/x/k", secret), clientv3.OpPut("/s/k", secret)).Commit())(t)
	expect("change alice Txn ok [put /s/k]")

	t.Log("reads")
	get := clientv3.OpGet("/s/k")
	peers.MustValue(alice.Get(ctx, "/", clientv3.WithPrefix()))(t)
	peers.MustValue(alice.Txn(ctx).If(clientv3.Compare(clientv3.Value("/s/c"), "=", secret)).Else(get).Commit())(t)
	peers.MustValue(alice.Txn(ctx).Then(clientv3.OpTxn(nil, []clientv3.Op{get}, nil)).Commit())(t)
	<-alice.Watch(ctx, "/s/k", clientv3.WithCreatedNotify())
	peers.MustValue(alice.Delete(ctx, "/s/", clientv3.WithPrefix(), clientv3.WithPrevKV()))(t)
	expect("read alice Range ok [read /..0]", "read alice Txn ok [read /s/c read /s/k]",
		"read alice Txn ok [read /s/k]", "read alice Watch ok [read /s/k]",
		"read alice DeleteRange ok [read /s/../s0]", "change alice DeleteRange ok [delete /s/../s0]")

	t.Log("locks and elections")
	call("lease/grant", token, object{"ID": 10, "TTL": 600})
	call("lock/lock", token, object{"name": []byte("/l"), "lease": 10})
	call("lock/unlock", token, object{"key": []byte("/l/a")})
	call("election/campaign", token, object{"name": []byte("/e"), "lease": 10, "value": []byte(secret)})
	peers.MustValue(alice.Revoke(ctx, 10))(t)
	expect("change alice LeaseGrant ok 000000000000000a", "change alice Lock ok [put /l/a]",
		"change alice Unlock ok [delete /l/a]", "change alice Campaign ok [put /e/a]",
		"change alice LeaseRevoke ok 000000000000000a [delete /e/a]")

	t.Log("denials")
	large := []byte(strings.Repeat(secret, 10000))
	call("kv/put", token, object{"key": []byte("k")})
	call("kv/put", token, object{"key": []byte("hidden"), "value": large})
	call("kv/range", "", object{"key": []byte("/k")})
	call("kv/deleterange", secret, object{"key": []byte("/k")})
	call("lock/lock", token, object{"name": []byte("l"), "lease": 11})
	call("election/leader", token, object{"name": []byte("e")})
	call("auth/user/changepw", token, object{"name": "root", "password": secret})
	call("auth/authenticate", "", object{"name": "root", "password": secret + "?"})
	call("maintenance/snapshot", token, object{})
	call("lease/keepalive", "", object{"ID": 11})
	<-alice.Watch(ctx, "k")
	expectPart(t, call("kvorum/audit/search", token, object{"key": []byte("/s/k")}), "permission denied")
	expect("denied alice Put permission denied [put k]", "denied alice Put permission denied [put hidden]",
		"denied Range no user [read /k]", "denied DeleteRange invalid token [delete /k]",
		"denied alice Lock permission denied [read l/b put l/b read l/..l0 read l/b read l/..l0]",
		"denied alice Leader permission denied [read e/..e0]",
		"denied alice UserChangePassword permission denied root", "denied Authenticate login failed root",
		"denied alice Snapshot permission denied", "denied LeaseKeepAlive no user 000000000000000b",
		"denied alice Watch permission denied [read k]", "denied alice Search permission denied")

	t.Log("the keys of a lease")
	call("lease/grant", rootToken, object{"ID": 12, "TTL": 600})
	call("kv/put", rootToken, object{"key": []byte("hidden"), "lease": 12})
	expectPart(t, call("kvorum/lease/keys", rootToken, object{"ID": 12}), `"count":"1","keys":["aGlkZGVu"]`)
	call("lease/timetolive", token, object{"ID": 12, "keys": true})
	call("kvorum/lease/keys", token, object{"ID": 12})
	expect("change root LeaseGrant ok 000000000000000c",
		"denied alice LeaseTimeToLive permission denied 000000000000000c",
		"denied alice Keys permission denied 000000000000000c")

	t.Log("the search")
	found := call("kvorum/audit/search", rootToken, object{"key": []byte("/s/k")})
	expectPart(t, found, `"kind":"DELETE_RANGE"`)
	expectPart(t, found, `"method":"Txn"`)
	expectPart(t, call("kvorum/audit/search", rootToken, object{"key": []byte("/x/k")}), `"excluded":true`)
	expectPart(t, call("kvorum/audit/search", rootToken, object{}), "key is not provided")

	t.Log("administration")
	peers.MustValue(io.Copy(io.Discard, peers.MustValue(root.SnapshotWithVersion(ctx))(t).Snapshot))(t)
	peers.MustValue(root.Compact(ctx, 2))(t)
	call("maintenance/alarm", rootToken, object{"action": "ACTIVATE", "alarm": "NOSPACE", "memberID": 1})
	peers.MustValue(root.AlarmDisarm(ctx, &clientv3.AlarmMember{MemberID: 1, Alarm: pb.AlarmType_NOSPACE}))(t)
	added := peers.MustValue(root.MemberAddAsLearner(ctx, []string{"http://user:" + secret + "@" + peers.FreeAddr(t)}))(t)
	peers.MustValue(root.MemberRemove(ctx, added.Member.ID))(t)
	peers.MustValue(root.UserChangePassword(ctx, "alice", secret))(t)
	m.Stop()
	expect("backup root Snapshot ok", "change root Compact ok",
		"change root Alarm ok ACTIVATE", "change root Alarm ok DEACTIVATE",
		"intent root MemberAdd", "change root MemberAdd ok", "intent root MemberRemove", "removal", "change root MemberRemove ok",
		"change root UserChangePassword ok alice", "stop")
	if strings.Contains(string(peers.MustValue(os.ReadFile(path))(t)), token) {
		t.Error("the log contains a token")
	}
}

func TestCertificateAndAddressOverEveryProtocol(t *testing.T) {
	t.Parallel()
	path := newLogPath(t)
	m := peers.StartKvorumAt(t, peers.NewAuthority(t).Site(0), "--audit-log="+path, "--audit-log-read-prefixes=k")
	peers.MustValue(m.Client(t).Put(peers.WithTimeout(t), "k", secret))(t)
	url, body := m.URL()+"/v3/kv/put", object{"key": []byte("k")}
	for _, http2 := range []bool{false, true} {
		transport := &http.Transport{TLSClientConfig: m.ClientTLS(), ForceAttemptHTTP2: http2}
		post(t, &http.Client{Transport: transport}, url, "", body)
		transport.CloseIdleConnections()
	}
	dialer := websocket.Dialer{TLSClientConfig: m.ClientTLS()}
	socket, _, err := dialer.Dial("wss://"+m.Addr+"/v3/watch", nil)
	defer peers.MustValue(socket, err)(t).Close()
	peers.Must(t, socket.WriteJSON(object{"create_request": body}))

	const put = "change Put ok [put k]"
	records := follow(t, path)("start", put, put, put, "read Watch ok [read k]")
	for _, r := range records[1:] {
		expectPart(t, r.Certificate+" at "+r.Address, "root at 127.0.0.1:")
	}
	expectPart(t, records[4].Address, socket.LocalAddr().String())
}

func TestBaseSnapshotIsRecorded(t *testing.T) {
	t.Parallel()
	path := newLogPath(t)
	peers.StartKvorum(t, "--audit-log="+path, "--backup-url=file://"+t.TempDir())
	follow(t, path)("start", "backup BaseSnapshot ok")
}

func TestForwardedPromotionNamesItsUser(t *testing.T) {
	t.Parallel()
	cluster, paths := startCluster(t, 2, "--strict-reconfig-check=false")
	follower := 0
	if status := peers.Status(cluster.Members[0].Client(t)); status.Leader == status.Header.MemberId {
		follower = 1
	}
	learner, client := cluster.NewMember(peers.KvorumProgram, cluster.Members...), cluster.Members[follower].Client(t)
	added := peers.MustValue(client.MemberAddAsLearner(peers.WithTimeout(t), []string{learner.PeerURL}))(t)
	enableAuth(t, client)
	learner.Launch()
	root := login(t, cluster.Members[follower], "root")
	peers.Eventually(t, func() string {
		if _, err := root.MemberPromote(peers.WithTimeout(t), added.Member.ID); err != nil {
			return err.Error()
		}
		return ""
	})
	cluster.Members[follower].Stop()
	cluster.Members[1-follower].Stop()
	expectPart(t, readLog(t, paths[follower]), "intent root MemberPromote")
	expectPart(t, readLog(t, paths[1-follower]), "change root MemberPromote ok")
}

func TestStrictModeWithAnUnwritableLog(t *testing.T) {
	t.Parallel()
	path := newLogPath(t)
	m := peers.StartKvorum(t, "--audit-log="+path, "--audit-log-strict")
	client, ctx := m.Client(t), peers.WithTimeout(t)
	kept, expiring := peers.MustValue(client.Grant(ctx, 600))(t).ID, peers.MustValue(client.Grant(ctx, 3))(t).ID
	put := peers.MustValue(client.Put(ctx, "leased", secret, clientv3.WithLease(expiring)))(t)
	// The search waits until the queued records are written.
	expectPart(t, post(t, http.DefaultClient, m.URL()+"/v3/kvorum/audit/search", "",
		object{"key": []byte("leased")}), `"method":"Put"`)
	peers.Must(t, errors.Join(os.Remove(path), os.Mkdir(path, 0o700)))

	const rejected = "etcdserver: the audit log cannot be written"
	_, err := client.Put(ctx, "k", secret)
	expectPart(t, err, rejected)
	_, err = client.MemberAddAsLearner(ctx, []string{"http://" + peers.FreeAddr(t)})
	expectPart(t, err, rejected)
	peers.MustValue(client.KeepAliveOnce(ctx, kept))(t)
	peers.Eventually(t, func() string {
		text := m.MetricsText(t)
		for _, sample := range []string{"lost_records_total 1\n", "rejected_requests_total 2\n"} {
			if !strings.Contains(text, "kvorum_audit_"+sample) {
				return "no sample " + sample
			}
		}
		return ""
	})
	if left := peers.MustValue(client.Get(ctx, "", clientv3.WithPrefix()))(t); left.Count != 0 {
		t.Errorf("the lease has not expired, or the rejected put was applied: %v", left.Kvs)
	}

	peers.Must(t, os.Remove(path))
	peers.MustValue(client.Put(ctx, "k", secret))(t)
	peers.MustValue(client.Delete(ctx, "none"))(t)
	records := follow(t, path)("gap", "gap", "intent Put [put k]", "change Put ok [put k]",
		"intent DeleteRange [delete none]", "unchanged DeleteRange ok")
	expectPart(t, records[0].Reason, "file lost")
	gap := records[1]
	expectPart(t, fmt.Sprint(gap.Reason, gap.LastRevision), fmt.Sprint("write error", put.Header.Revision+1))
}

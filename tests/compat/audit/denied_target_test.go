package audit

import (
	"net/http"
	"os"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

func TestDenialsNameTheirTarget(t *testing.T) {
	cluster, paths := startCluster(t, 1)
	m := cluster.Members[0]
	enableAuth(t, m.Client(t))
	urls := []string{"http://anna:" + secret + "@127.0.0.1:1"}
	for _, c := range []struct {
		route string
		body  object
		want  string
	}{
		{"cluster/member/remove", object{"ID": 0xab}, `"member":"ab"`},
		{"cluster/member/promote", object{"ID": 0xac}, `"member":"ac"`},
		{"cluster/member/update", object{"ID": 0xad, "peerURLs": urls}, `"member":"ad","peer_urls":"http://***@127.0.0.1:1"`},
		{"maintenance/transfer-leadership", object{"targetID": 0xae}, `"member":"ae"`},
		{"kvorum/usage", object{"prefix": []byte("/u/")}, `"prefix":"/u/"`},
		{"kvorum/audit/search", object{"key": []byte("/h")}, `"key":"/h"`},
		{"auth/user/get", object{"name": "bob"}, `"target_user":"bob"`},
		{"auth/role/get", object{"role": "ops"}, `"role":"ops"`},
	} {
		expectPart(t, post(t, http.DefaultClient, m.URL()+"/v3/"+c.route, "", c.body), "user name is empty")
		peers.Eventually(t, func() string {
			if log := string(peers.MustValue(os.ReadFile(paths[0]))(t)); !strings.Contains(log, c.want) {
				return c.route + ": " + c.want + " is missing in " + log
			}
			return ""
		})
	}
}

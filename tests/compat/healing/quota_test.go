package healing

import (
	"net/http"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

func TestANewcomerWaitsWhileItsQuotaWouldStopTheWrites(t *testing.T) {
	t.Parallel()
	programs := map[string]peers.Program{"current": peers.KvorumProgram, "former": peers.FormerKvorumProgram}
	for name, program := range programs {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newClusterAt(t, plainSite, []peers.Program{program}, "--auto-join", "--auto-join-bootstrap",
				"--quota-backend-bytes=9000000").start()
			leader := c.members[0]
			leader.put("large", strings.Repeat("v", 1_000_000))
			newcomer := c.newMember("--quota-backend-bytes=500000")
			newcomer.Launch()
			newcomer.awaitWaiting("quota_too_low")
			code, body := newcomer.get("/readyz")
			if code != http.StatusServiceUnavailable || !strings.Contains(body, "--quota-backend-bytes=9000000") {
				t.Errorf("/readyz: %d %s", code, body)
			}
			if leader.entryOf(newcomer) != nil {
				t.Error("the newcomer has been added")
			}
			newcomer.Kill()
			newcomer.AddFlags("--quota-backend-bytes=5000000")
			newcomer.Launch()
			awaitVoters(t, leader, newcomer)
			newcomer.put("key", "value")
		})
	}
}

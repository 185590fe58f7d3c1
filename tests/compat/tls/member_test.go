package tls

import (
	"fmt"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

// A new member with the certificate of a foreign authority learns nothing of the cluster, and both
// programs end with the same words.
func TestMemberOfForeignAuthority(t *testing.T) {
	ends := map[peers.Program]string{}
	for _, program := range []peers.Program{etcd, ourProgram} {
		a, foreign := newAuthority(t), newAuthority(t)
		site := func(member int) peers.Site {
			if member == 2 {
				return foreign.Site(2)
			}
			return a.Site(member)
		}
		c := peers.StartClusterAt(t, site, []peers.Program{program, program})
		third := c.NewMember(program, c.Members...)
		a.ctl(t, c.Members[:2], "member", "add", third.Name, "--peer-urls="+third.PeerURL)
		third.Launch()
		ends[program] = fmt.Sprintf("status %d", third.WaitExit())
		for _, entry := range third.EntriesOf("fatal") {
			// The label differs on purpose (docs/compatibility.md); the error must not.
			label := "failed to start"
			if program == etcd || peers.OriginalUnderTest(t) {
				label = "discovery failed"
			}
			if entry["msg"] != label {
				t.Errorf("%s: the fatal entry is %q, want %q", third.Name, entry["msg"], label)
			}
			ends[program] += fmt.Sprintf(": %v", entry["error"])
		}
		for _, m := range c.Members[:2] { // it tries one after the other
			reason := fmt.Sprint(nextEntry(t, m, rejectedPeer, 0)["error"])
			if !strings.Contains(reason, "remote error: tls: bad certificate") &&
				!strings.Contains(reason, "remote error: tls: unknown certificate authority") {
				t.Errorf("%s: %s", m.Name, reason)
			}
		}
		expectMember(t, a, c.Members[:2], "unstarted, , "+third.PeerURL+", , false")
	}
	const advice = ". Start the other members, or see docs/restore.md if none of them has data"
	if ends[etcd] != strings.TrimSuffix(ends[ourProgram], advice) {
		t.Errorf("the reference ends with\n%s, kvorum with\n%s", ends[etcd], ends[ourProgram])
	}
}

// A member whose certificate was revoked is heard no more once it connects anew, and is again as soon as
// it has another: neither it nor the others are started again for that.
func TestMemberIsRevokedAndComesBack(t *testing.T) {
	forPrograms(t, func(t *testing.T, programs []peers.Program) {
		a := newAuthority(t)
		c := peers.StartClusterAt(t, a.Site, programs)
		third := c.Members[2]
		a.Run("revoke", "members/m3/peer")
		third.Kill()
		third.Launch()
		for _, m := range c.Members[:2] {
			peers.Eventually(t, func() string {
				for _, entry := range m.Entries(rejectedPeer) {
					if strings.HasPrefix(fmt.Sprint(entry["error"]), "transport: certificate serial ") {
						return ""
					}
				}
				return m.Name + " has refused no certificate that was revoked"
			})
		}
		peers.Eventually(t, func() string { // the third may have been the leader
			if err := putAnew(c.Members[0], "meanwhile"); err != nil {
				return err.Error()
			}
			return ""
		})
		a.Run("renew", "--new-key", "members/m3/peer")
		third.WaitReady()
		expectAt(t, third, "meanwhile", "x")
	})
}

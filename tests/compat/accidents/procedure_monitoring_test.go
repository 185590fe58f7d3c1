package accidents

import (
	"bytes"
	"fmt"
)

var monitoringProcedures = []procedure{
	{name: "inspect-degraded-cluster", size: 3, run: inspectDegradedCluster},
	// etcd has no counterpart of the command.
	{name: "top-through-relay", size: 3, only: []subject{onKvorum}, run: topThroughRelay},
}

// inspectDegradedCluster polls the status during the maintenance of a host. Only that host may alert.
func inspectDegradedCluster(pt *procedureTrial) {
	m := pt.follower()
	pt.whileStopped(m, func() {
		pt.expectOutage(m)
		pt.expectNoAlert(pt.useCluster, "etcdMembersDown")
	})
}

// topThroughRelay runs `kvorumctl top` on a host that cannot reach the client URL of one member.
func topThroughRelay(pt *procedureTrial) {
	hidden := pt.follower()
	usual := hidden.extraFlags
	pt.whileStopped(hidden, func() {
		hidden.extraFlags = append(usual, "--advertise-client-urls=http://"+hidden.host.IP+":2479")
	})
	pt.expectNoAlert(func() {
		pt.await("a sample of all members", func() error {
			out, err := pt.kvorumctl(pt.others(hidden)[:1], "top", "--once", "--interval=1s").CombinedOutput()
			if err != nil || !bytes.Contains(out, []byte("3 of 3 members")) {
				return fmt.Errorf("%v: %s", err, out)
			}
			return nil
		})
	})
	pt.whileStopped(hidden, func() { hidden.extraFlags = usual })
}

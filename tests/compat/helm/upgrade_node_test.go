package helm

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// expectRelease waits for three members, and checks that all run the server of a chart's release.
func (r *nodeRelease) expectRelease(chart string) {
	r.t.Helper()
	r.waitForSize(3)
	version := parse(r.t, r.must("", "helm", "show", "chart", chart)).at("appVersion").text()
	for ordinal := range 3 {
		got := r.kubectl("exec", fmt.Sprint("kvorum-", ordinal), "--", "kvorum", "--version")
		expectText(r.t, got, "kvorum Version: "+version+"\n")
	}
}

func (r *nodeRelease) memberIDs() map[string]uint64 {
	r.t.Helper()
	ids := map[string]uint64{}
	for _, member := range r.memberList().Members {
		ids[member.Name] = member.ID
	}
	return ids
}

// The last release is installed with its own chart and image. Each change follows docs/helm.md.
func TestOnNodeUpgradeFromTheLastReleaseAndBack(t *testing.T) {
	r := newNodeRelease(t, "upgrade", "kvorum", "app.kubernetes.io/component=member")
	previous := os.Getenv("KVORUM_PREVIOUS_RELEASE")
	previousChart := filepath.Join(previous, "chart")
	// The images of both releases have the tag "latest".
	r.runBlock("skopeo --insecure-policy copy --quiet docker-archive:" + previous + "/image.tar " +
		"docker-archive:previous.tar:kvorum:previous && ctr -n k8s.io images import previous.tar")
	r.addVolumes(4)
	r.installChart(previousChart, 3, "--set=image.tag=previous")
	r.expectRelease(previousChart)

	var keys []string
	replace := func(name, chart string, command ...string) {
		t.Helper()
		ids, secrets := r.memberIDs(), r.secrets()
		r.step(name, &keys, func() {
			r.must("", "helm", command...)
			r.expectRelease(chart)
		})
		expectEqual(t, "members after the "+name, r.memberIDs(), ids)
		expectEqual(t, "Secrets after the "+name, r.secrets(), secrets)
	}
	upgrade := []string{"upgrade", "kvorum", chart, "--reset-then-reuse-values", "--set=image.tag=latest"}
	replace("upgrade", chart, upgrade...)
	replace("rollback", previousChart, "rollback", "kvorum")
	r.step("volume loss after the rollback", &keys, func() {
		r.loseVolume("kvorum-0")
		r.expectRelease(previousChart)
	})
	replace("second upgrade", chart, upgrade...)
}

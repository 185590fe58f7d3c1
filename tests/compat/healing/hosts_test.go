package healing

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"kvorum/tests/compat/cluster/netns"
	"kvorum/tests/compat/peers"
)

// hosts is a cluster with a network namespace for each member that it will ever have.
type hosts struct {
	*cluster
	network *netns.Network
}

func newHosts(t *testing.T, founders, total int, flags ...string) *hosts {
	t.Helper()
	network := netns.New(t, total)
	site := func(i int) peers.Site {
		return peers.Site{IP: network.Hosts[i].IP, Enter: network.Hosts[i].Enter}
	}
	return &hosts{newClusterAt(t, site, kvorums(founders), flags...), network}
}

func (h *hosts) hostsOf(members ...*member) (found []*netns.Host) {
	for _, m := range members {
		found = append(found, h.network.Hosts[slices.Index(h.members, m)])
	}
	return found
}

// isolate drops all packets between these members and the other hosts, without any response.
func (h *hosts) isolate(members ...*member) {
	own := h.hostsOf(members...)
	h.network.Part(own, slices.DeleteFunc(slices.Clone(h.network.Hosts), func(host *netns.Host) bool {
		return slices.Contains(own, host)
	}))
}

// cutPower stops the members as a power cut does, so that their peers see no connection close.
func (h *hosts) cutPower(members ...*member) {
	h.isolate(members...)
	for _, m := range members {
		m.Kill()
	}
}

// kvorumctl returns the output of a command, whose exit code tells only the cluster's health.
func (m *member) kvorumctl(args ...string) []byte {
	m.t.Helper()
	program := filepath.Join(filepath.Dir(peers.Kvorum(m.t)), "kvorumctl")
	args = append([]string{"--endpoints=" + m.URL(), "--dial-timeout=1s"}, args...)
	output, err := exec.CommandContext(m.t.Context(), program, args...).Output()
	if len(output) == 0 {
		m.t.Fatalf("kvorumctl %v printed nothing: %v", args, err)
	}
	return output
}

// awaitFinding waits until `kvorumctl status` reports the finding, and returns its summary.
func (m *member) awaitFinding(code string) (summary string) {
	m.t.Helper()
	peers.Eventually(m.t, func() string {
		var status struct {
			Findings []struct{ Code, Summary string }
		}
		peers.Must(m.t, json.Unmarshal(m.kvorumctl("status", "-w", "json"), &status))
		for _, finding := range status.Findings {
			if finding.Code == code {
				summary = finding.Summary
				return ""
			}
		}
		return fmt.Sprintf("the status lacks %s: %v", code, status.Findings)
	})
	return summary
}

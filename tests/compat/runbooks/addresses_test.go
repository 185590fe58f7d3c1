package runbooks

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

func TestRecoverAfterAllAddressesHaveChanged(t *testing.T) {
	t.Parallel()
	m := startThree(t, 3)
	steps := peers.CodeBlocks(t, "quorum-loss.md", "All addresses have changed")
	m.Run(1, "systemctl stop kvorum")
	m.Run(2, again("etcdctl put newest 1"))

	lastEntry := regexp.MustCompile(`Last entry: term (\d+), index (\d+)`)
	chosen, newest := 0, []int{}
	for n := 1; n <= 3; n++ {
		var last []int
		for _, text := range lastEntry.FindStringSubmatch(m.Run(n, steps[0]))[1:] {
			number, _ := strconv.Atoi(text)
			last = append(last, number)
		}
		if slices.Compare(last, newest) > 0 {
			chosen, newest = n, last
		}
		m.Run(n, fmt.Sprintf("ip addr del 10.0.0.%d/24 dev eth0; ip addr add 10.0.0.2%[1]d/24 dev eth0", n))
	}
	for n := 1; n <= 3; n++ {
		if n != chosen {
			m.Run(n, steps[1])
		}
		m.Run(n, steps[2])
	}
	said := m.Run(chosen, strings.TrimSpace(steps[3])+" --yes --timeout=1m 2>&1")
	if want := m.Here(fmt.Sprintf("will record its peer URL as http://10.0.0.2%d:2380", chosen)); !strings.Contains(said, want) {
		t.Fatalf("the output lacks %q:\n%s", want, said)
	}

	for n := 1; n <= 3; n++ {
		if n == chosen {
			continue
		}
		added := m.Run(chosen, again(fmt.Sprintf("etcdctl member add m%d --learner --peer-urls=http://10.0.0.2%[1]d:2380", n)))
		settings := regexp.MustCompile(`(?m)^ETCD_.*$`).FindAllString(added, -1)
		m.Run(n, "cat >>/etc/default/kvorum <<'END'\n"+strings.Join(settings, "\n")+"\nEND\nsystemctl start kvorum")
		id := regexp.MustCompile(`Member +(\w+) added`).FindStringSubmatch(added)[1]
		m.Run(chosen, again("etcdctl member promote "+id))
	}
	m.Run(1, healthy)
	expectMembers(t, m, 1, "m1", "m2", "m3")
	if value := m.Run(1, "etcdctl get newest --print-value-only"); value != "1\n" {
		t.Errorf("the last write is %q", value)
	}
}

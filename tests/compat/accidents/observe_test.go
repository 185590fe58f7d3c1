package accidents

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/peers"
)

// observation is what the clients saw and what the cluster reported at about the same time.
type observation struct {
	members  []memberObservation
	diverged bool // Two members served different keys for the same revisions.
	status   statusReport
}

type memberObservation struct {
	name     string
	running  bool
	putError error
	// The HTTP status codes of the probes, or 0 without a response.
	readyz, health, livez int
	alerts                []string // The series of /metrics that meet the condition of an alert.
}

// statusReport is the result of `kvorumctl status`.
type statusReport struct {
	exitCode int
	findings []string // The codes of the warnings and critical findings.
	backup   backupReport
}

// backupReport is the state of the continuous backup in `kvorumctl status`.
type backupReport struct {
	Timeline   string
	Revision   int64
	AgeSeconds float64
}

// The exit codes of `kvorumctl status`.
const (
	statusHealthy  = 0
	statusUnknown  = 2
	statusWarning  = 10
	statusCritical = 11
)

func (o observation) String() string {
	text := fmt.Sprintf("status exits with %d %v; diverged=%t", o.status.exitCode, o.status.findings, o.diverged)
	for _, m := range o.members {
		text += fmt.Sprintf("\n  %s: running=%t readyz=%d health=%d livez=%d alerts=%v put: %.90v", m.name, m.running,
			m.readyz, m.health, m.livez, m.alerts, m.putError)
	}
	return text
}

// observe sends a put, a read and all probes to each member, and runs `kvorumctl status`.
func (tr *trial) observe() observation {
	o := observation{members: make([]memberObservation, len(tr.members))}
	contents := make([]*pb.RangeResponse, len(tr.members))
	var requests sync.WaitGroup
	for i, m := range tr.members {
		seen := &o.members[i]
		seen.name = m.name
		requests.Go(func() { seen.putError = tr.clients.put(m) })
		requests.Go(func() { contents[i], _ = readAll(m, true) })
		requests.Go(func() { seen.readyz, _ = get(m, "/readyz", requestTimeout) })
		requests.Go(func() { seen.health, _ = get(m, "/health", requestTimeout) })
		requests.Go(func() { seen.livez, _ = get(m, "/livez", requestTimeout) })
		requests.Go(func() { seen.alerts = scrapeAlerts(m) })
	}
	status, err := tr.runStatus()
	requests.Wait()
	tr.must(err)
	for i, m := range tr.members {
		o.members[i].running = m.running()
	}
	o.status, o.diverged = status, diverged(contents)
	return o
}

// httpTransport does not use the proxy of the environment.
var httpTransport = &http.Transport{DisableKeepAlives: true, DisableCompression: true}

// scrapeTimeout is the default of Prometheus.
const scrapeTimeout = 10 * time.Second

// get returns the status code and the body of a response, or 0 if there is none.
func get(m *member, path string, timeout time.Duration) (int, string) {
	client := http.Client{Transport: httpTransport, Timeout: timeout}
	response, err := client.Get(m.clientURL() + path)
	if err != nil {
		return 0, ""
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, ""
	}
	return response.StatusCode, string(body)
}

func scrapeAlerts(m *member) []string {
	code, body := get(m, "/metrics", scrapeTimeout)
	if code != http.StatusOK {
		return []string{"up"}
	}
	return firingSeries(body)
}

// kvorumctl returns a command that has the members as its endpoints.
func (tr *trial) kvorumctl(members []*member, args ...string) *exec.Cmd {
	var endpoints []string
	for _, m := range members {
		endpoints = append(endpoints, m.clientURL())
	}
	cmd := exec.Command(filepath.Join(filepath.Dir(peers.Kvorum(tr)), "kvorumctl"), append(args,
		"--endpoints="+strings.Join(endpoints, ","), "--dial-timeout=1s", "--command-timeout="+requestTimeout.String())...)
	cmd.Env = []string{} // ETCDCTL_* variables would conflict with the flags.
	return cmd
}

func (tr *trial) runStatus() (statusReport, error) {
	cmd := tr.kvorumctl(tr.members, "status", "--write-out=json")
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	report := statusReport{exitCode: cmd.ProcessState.ExitCode()}
	if report.exitCode == statusUnknown {
		return report, nil
	}
	var parsed struct {
		Findings []struct{ Severity, Code string }
		Backup   backupReport
	}
	if json.Unmarshal(out, &parsed) != nil {
		return report, fmt.Errorf("kvorumctl status: %v: %s%s", err, out, &stderr)
	}
	report.backup = parsed.Backup
	for _, finding := range parsed.Findings {
		if finding.Severity != "notice" {
			report.findings = append(report.findings, finding.Code)
		}
	}
	return report, nil
}

// agreeingObservations is the number of consecutive observations that must satisfy an expectation.
// A single one could fall between an accident and its effect, or into a gap of a flapping report.
const agreeingObservations = 3

// expect waits until the reported health agrees with the clients' view and with the expectation.
func (tr *trial) expect(e expectation) {
	tr.Helper()
	tr.expectOneOf(func() expectation { return e })
}

// expectFor is expect for a state that must last. The members that the expectation names as refusing
// must not acknowledge a single write during that time.
func (tr *trial) expectFor(duration time.Duration, e expectation) {
	tr.Helper()
	polls := time.NewTicker(pollInterval)
	defer polls.Stop()
	for end := time.Now().Add(duration); time.Now().Before(end); <-polls.C {
		for _, m := range tr.members {
			if slices.Contains(e.refusing, m.name) && tr.clients.put(m) == nil {
				tr.Fatalf("%s has acknowledged a write", m)
			}
		}
	}
	tr.expect(e)
}

// expectOneOf is expect for an accident with several correct outcomes. It calls current for each
// observation.
func (tr *trial) expectOneOf(current func() expectation) {
	tr.Helper()
	var last observation
	tr.await("the reported health to match", func() error {
		for range agreeingObservations {
			tr.letPass(2 * pollInterval)
			last = tr.observe()
			if finding := groundlessFinding(last.status, tr.caused); finding != "" {
				tr.Fatalf("false alarm: %s\n%v", finding, last)
			}
			if problems := judgeHealth(last, current()); len(problems) > 0 {
				return fmt.Errorf("\n  %s\n%v", strings.Join(problems, "\n  "), last)
			}
		}
		return nil
	})
	tr.warned = tr.warned || last.status.exitCode != statusHealthy
	tr.note("status exits with %d %v", last.status.exitCode, slices.Compact(last.status.findings))
}

// expectHealthy waits until every member accepts writes, and nothing reports a problem.
func (tr *trial) expectHealthy() {
	tr.Helper()
	tr.awaitVoters()
	tr.expect(expectation{serving: names(tr.members), healthy: true})
}

// awaitVoters waits until each member is a voter, and the cluster has no other members.
func (tr *trial) awaitVoters() {
	tr.Helper()
	for _, m := range tr.members {
		tr.await(m.name+" to be a voter", func() error { return tr.checkVoters(m) })
	}
}

func (tr *trial) checkVoters(m *member) error {
	list, err := call(m.cluster().MemberList, &pb.MemberListRequest{Linearizable: true})
	if err == nil && (len(list.Members) != tr.size || slices.ContainsFunc(list.Members, (*pb.Member).GetIsLearner)) {
		err = fmt.Errorf("the members are %v", list.Members)
	}
	return err
}

// Package kvorumctl tests the program of that name against real members of kvorum and etcd.
package kvorumctl

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"kvorum/tests/compat/peers"
)

func TestMain(m *testing.M) { peers.RunTests(m.Run) }

const (
	ours = peers.KvorumProgram
	etcd = peers.EtcdProgram
)

// longTimeouts are for runs in which no member hangs, so that a slow host cannot change the result.
var longTimeouts = []string{"--dial-timeout=20s", "--command-timeout=20s"}

type result struct {
	code           int
	stdout, stderr string
}

// run runs a program with exactly the variables `env`.
func run(t *testing.T, program string, env []string, stdin string, args ...string) result {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	var stdout, stderr bytes.Buffer
	cmd.Env = append([]string{}, env...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &stdout, &stderr
	if err := cmd.Run(); cmd.ProcessState == nil || !cmd.ProcessState.Exited() {
		t.Fatalf("%s %q: %v\n%s", program, args, err, &stderr)
	}
	return result{cmd.ProcessState.ExitCode(), stdout.String(), stderr.String()}
}

func kvorumctlPath(t *testing.T) string {
	return filepath.Join(filepath.Dir(peers.Kvorum(t)), "kvorumctl")
}

func runStatus(t *testing.T, args ...string) result {
	t.Helper()
	return run(t, kvorumctlPath(t), nil, "", slices.Concat([]string{"status"}, longTimeouts, args)...)
}

type member struct {
	ID, Name, Role string
	Alarms         []string
	Status         *struct {
		Program, EtcdVersion, KvorumVersion string
		Lag, DBSize, DBSizeQuota, DiskFree  int64
		Certificates                        []struct{ Flag, NotAfter string }
	}
}

type report struct {
	Health   string
	Members  []member
	Findings []struct{ Severity, Code, Summary string }
}

// outline returns the members' roles and the findings' codes, as in "voter unreachable: code". It
// leaves out what depends on the host or on chance: low disk space, and which voter leads.
func (r report) outline() string {
	var roles, codes []string
	for _, m := range r.Members {
		role := m.Role
		if role == "leader" || role == "follower" {
			role = "voter"
		}
		roles = append(roles, role)
	}
	for _, f := range r.Findings {
		if f.Code != "disk-low" {
			codes = append(codes, f.Code)
		}
	}
	return strings.TrimSpace(strings.Join(roles, " ") + ": " + strings.Join(codes, " "))
}

func (r report) expectSummary(t *testing.T, part string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(r.Findings), part) {
		t.Errorf("no finding contains %q: %+v", part, r.Findings)
	}
}

// awaitStatus waits until `kvorumctl status` has the outline `want`, and checks its exit code.
func awaitStatus(t *testing.T, want string, args ...string) (r report) {
	t.Helper()
	peers.Eventually(t, func() string {
		got := runStatus(t, append([]string{"-w", "json"}, args...)...)
		r = report{}
		if err := json.Unmarshal([]byte(got.stdout), &r); err != nil || r.outline() != want {
			return fmt.Sprintf("got %q, want %q: %+v", r.outline(), want, got)
		}
		worst := "healthy"
		if len(r.Findings) > 0 && r.Findings[0].Severity != "notice" {
			worst = r.Findings[0].Severity
		}
		code := map[string]int{"healthy": 0, "warning": 10, "critical": 11}[worst]
		if r.Health != worst || got.code != code || got.stderr != "" {
			t.Errorf("want health %q, exit code %d and no stderr: %+v", worst, code, got)
		}
		return ""
	})
	return r
}

func endpoints(members ...*peers.Server) string {
	var urls []string
	for _, m := range members {
		urls = append(urls, m.URL())
	}
	return "--endpoints=" + strings.Join(urls, ",")
}

// enableAuth creates the users root and guest, both with the password "se:cret". guest has no role.
func enableAuth(t *testing.T, m *peers.Server) {
	t.Helper()
	client, ctx := m.Client(t), peers.WithTimeout(t)
	peers.MustValue(client.UserAdd(ctx, "root", "se:cret"))(t)
	peers.MustValue(client.UserAdd(ctx, "guest", "se:cret"))(t)
	peers.MustValue(client.RoleAdd(ctx, "root"))(t)
	peers.MustValue(client.UserGrantRole(ctx, "root", "root"))(t)
	peers.MustValue(client.AuthEnable(ctx))(t)
}

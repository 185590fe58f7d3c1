package kvorumctl

// These helpers find a remedy in the status, and run the commands that it quotes.

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

// remediesOf returns the remedy of each finding by its code, or nil if there is no status.
func remediesOf(t *testing.T, args ...string) (remedies map[string]string) {
	t.Helper()
	var r struct {
		Findings []struct{ Code, Remedy string }
	}
	if json.Unmarshal([]byte(runStatus(t, append(words("-w json"), args...)...).stdout), &r) != nil {
		return nil
	}
	remedies = map[string]string{}
	for _, f := range r.Findings {
		remedies[f.Code] = f.Remedy
	}
	return remedies
}

// awaitRemedy waits for a finding whose remedy contains `part`, and returns that remedy.
func awaitRemedy(t *testing.T, code, part string, args ...string) (remedy string) {
	t.Helper()
	peers.Eventually(t, func() string {
		all := remediesOf(t, args...)
		if remedy = all[code]; remedy == "" || !strings.Contains(remedy, part) {
			return fmt.Sprintf("no finding %s with %q in %q", code, part, all)
		}
		return ""
	})
	return remedy
}

// awaitCure waits until the member accepts a write and the status lacks the finding.
func awaitCure(t *testing.T, code string, m *peers.Server) {
	t.Helper()
	client := m.Client(t)
	peers.Eventually(t, func() string {
		_, err := client.Put(peers.WithTimeout(t), "cured", "yes")
		if all := remediesOf(t, endpoints(m)); err != nil || all == nil || all[code] != "" {
			return fmt.Sprintf("%s is not cured: %v, %q", code, err, all)
		}
		return ""
	})
}

// placeholders maps the upper-case words of a command to the arguments that replace them.
type placeholders map[string]string

// tryQuoted runs the command in `text` that begins with `start`, with further arguments.
func tryQuoted(t *testing.T, text, start string, values placeholders, more ...string) result {
	t.Helper()
	match := regexp.MustCompile("`(" + regexp.QuoteMeta(start) + ".*?)`").FindStringSubmatch(text)
	if match == nil {
		t.Fatalf("%q does not quote %q", text, start)
	}
	args := strings.Fields(match[1])
	for i, arg := range args {
		if value, ok := values[arg]; ok {
			args[i] = value
		}
	}
	program := args[0]
	if program == "etcdctl" {
		program = peers.Tool(t, program)
	} else if strings.HasPrefix(program, "kvorum") {
		program = filepath.Join(filepath.Dir(peers.Kvorum(t)), program)
	}
	if strings.HasSuffix(args[0], "ctl") {
		more = slices.Concat(longTimeouts, more)
	}
	return run(t, program, []string{"PATH=" + os.Getenv("PATH")}, "", slices.Concat(args[1:], more)...)
}

// runQuoted is tryQuoted for a command that must succeed, and returns its standard output.
func runQuoted(t *testing.T, text, start string, values placeholders, more ...string) string {
	t.Helper()
	got := tryQuoted(t, text, start, values, more...)
	if got.code != 0 {
		t.Fatalf("%q of %q: %+v", start, text, got)
	}
	return got.stdout
}

// repeatQuoted repeats a membership change, which the cluster refuses until it has settled.
func repeatQuoted(t *testing.T, text, start string, values placeholders, more ...string) {
	t.Helper()
	peers.Eventually(t, func() string {
		if got := tryQuoted(t, text, start, values, more...); got.code != 0 {
			return fmt.Sprintf("%q of %q: %+v", start, text, got)
		}
		return ""
	})
}

// saveQuotedSnapshot runs the `snapshot save` of `program` in `text`, and returns the file.
func saveQuotedSnapshot(t *testing.T, text, program string, m *peers.Server) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "saved.db")
	var more []string
	if program == "etcdctl" {
		more = []string{endpoints(m)}
	}
	runQuoted(t, text, program+" snapshot save", placeholders{"FILE": file, "DIR": m.DataDir}, more...)
	return file
}

func expectPart(t *testing.T, text, part string) {
	t.Helper()
	if !strings.Contains(text, part) {
		t.Fatalf("%q lacks %q", text, part)
	}
}

// expectKept checks that a snapshot has the key that startWithKey has written.
func expectKept(t *testing.T, snapshot string) {
	t.Helper()
	expectPart(t, run(t, peers.Kvorumutl(t), nil, "", "usage", snapshot).stdout, "/kept")
}

// startWithKey starts kvorum members, and writes the key /kept.
func startWithKey(t *testing.T, size int, flags ...string) *peers.Cluster {
	t.Helper()
	c := peers.StartCluster(t, slices.Repeat([]peers.Program{ours}, size), flags...)
	peers.MustValue(c.Members[0].Client(t).Put(peers.WithTimeout(t), "/kept", "1"))(t)
	return c
}

func hexID(t *testing.T, m *peers.Server) string { return fmt.Sprintf("%x", idOf(t, m)) }

package runbooks

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"kvorum/tests/compat/peers"
	"kvorum/tests/compat/runbooks/machines"
)

// A manualBlock is a block of commands in docs/, counted from 1 under its heading.
type manualBlock struct {
	page, heading string
	number        int
	commands      string
	replies       []machines.Reply
}

func (b manualBlock) String() string { return fmt.Sprintf("%s, %s, %d", b.page, b.heading, b.number) }

// blocksOf returns the shell blocks of a page. Samples of output and of files have another language.
func blocksOf(page string) ([]manualBlock, error) {
	text, err := os.ReadFile(filepath.Join(peers.SourceRoot(), "docs", page))
	var blocks []manualBlock
	next, fence := manualBlock{page: page}, ""
	for line := range strings.Lines(string(text)) {
		switch trimmed := strings.TrimSpace(line); {
		case fence == "" && strings.HasPrefix(trimmed, "```"):
			fence, next.commands = line, ""
		case trimmed == "```":
			if strings.HasSuffix(fence, "```sh\n") {
				next.number++
				blocks = append(blocks, next)
			}
			fence = ""
		case fence != "":
			next.commands += strings.TrimPrefix(line, fence[:strings.Index(fence, "`")])
		case strings.HasPrefix(line, "#"):
			next.heading, next.number = strings.TrimLeft(trimmed, "# "), 0
		}
	}
	return blocks, err
}

func (s *operatorShell) block(page, heading string, number int) manualBlock {
	s.t.Helper()
	blocks, err := blocksOf(page)
	i := slices.IndexFunc(blocks, func(b manualBlock) bool { return b.heading == heading && b.number == number })
	if i < 0 {
		s.t.Fatalf("docs/%s has no block %d under %q: %v", page, number, heading, err)
	}
	return blocks[i]
}

// with sets a variable in the first line, which is the only change that the manual expects of its reader.
func (b manualBlock) with(variable, value string) manualBlock {
	first, rest, _ := strings.Cut(b.commands, "\n")
	assignment := regexp.MustCompile(`\b` + variable + `=('[^']*'|[^\s']*)`)
	if !assignment.MatchString(first) {
		panic(fmt.Sprintf("the first line of %v does not set %s", b, variable))
	}
	b.commands = assignment.ReplaceAllLiteralString(first, variable+"='"+value+"'") + "\n" + rest
	return b
}

// answering adds a line that the operator types when the output matches the prompt.
func (b manualBlock) answering(prompt, line string) manualBlock {
	b.replies = append(slices.Clone(b.replies), machines.Reply{Prompt: prompt, Line: line})
	return b
}

// followed has the names of the blocks that a test has run with the expected result.
var followed sync.Map

// try runs a block in a new shell on the workstation, and returns its output and whether it succeeded.
func (s *operatorShell) try(b manualBlock) (string, bool) {
	s.t.Helper()
	out, ok := s.m.PasteAtTerminal(workstation, "cd work\n"+b.commands, b.replies...)
	if ok {
		followed.Store(b.String(), true)
	}
	return out, ok
}

// follow runs a block that must succeed and print the pattern, and returns its output.
func (s *operatorShell) follow(b manualBlock, pattern string) string {
	s.t.Helper()
	return s.require(b, true, pattern)
}

// refused runs a block that must fail and print the pattern.
func (s *operatorShell) refused(b manualBlock, pattern string) string {
	s.t.Helper()
	return s.require(b, false, pattern)
}

func (s *operatorShell) require(b manualBlock, success bool, pattern string) string {
	s.t.Helper()
	out, ok := s.try(b)
	if ok != success || !regexp.MustCompile(s.m.Here(pattern)).MatchString(out) {
		s.t.Fatalf("%v: expected success=%v and %q, got success=%v:\n%s\n%s", b, success, pattern, ok, b.commands, out)
	}
	followed.Store(b.String(), true)
	return out
}

// repeat runs a block until it succeeds and prints the pattern, where the page says to repeat it.
func (s *operatorShell) repeat(b manualBlock, pattern string) {
	s.t.Helper()
	peers.Eventually(s.t, func() string {
		if out, ok := s.try(b); !ok || !regexp.MustCompile(s.m.Here(pattern)).MatchString(out) {
			return fmt.Sprintf("%v: expected success and %q:\n%s", b, pattern, out)
		}
		return ""
	})
}

// testedElsewhere names the pages, sections and blocks that are not for the cluster of production.md.
var testedElsewhere = []string{
	// production_test.go, deploy_directory_test.go and tests/deploy/production run it in one shell.
	"production.md",
	// Clusters that were set up by hand, or with etcd.
	"cluster.md", "migrate.md",
	// tests/deploy/demo_test and the suites helm, kubeadm and distributions.
	"distributions.md", "helm.md", "helm-bitnami.md", "kubeadm.md", "tour.md",
	// No test reads these blocks, which need a container runtime, a package manager or Kubernetes.
	"containers.md", "install.md, Install ", "install.md, Remove", "install.md, Replace an installed etcd",
	"restore-keys.md, Under Kubernetes",
	// backup_test.go runs them on the hosts of a cluster that was set up by hand.
	"restore.md, Without kvorum-deploy", "restore.md, Choose the point to restore", "restore.md, Create the snapshot",
	// The suites helm and kubeadm.
	"restore.md, With Helm", "restore.md, On kubeadm nodes",
	// TestSecondCopyWithRclone in the suite healing.
	"backup.md, Keep a second copy", "backup.md, Limit the size of the copy", "backup.md, Restore from the copy",
	// tests/compat/healing runs the hook and the health check on disposable hosts.
	"auto-join.md, Renew the hosts",
	// Commands for a source tree.
	"benchmarks.md", "release.md",
}

// reportBlocksNotRun prints each block of the manual that a complete run has missed, and returns their number.
// A short run counts too, because a changed page makes only that form due in the release check.
func reportBlocksNotRun() int {
	ran := false
	for range followed.Range {
		ran = true
	}
	if !ran || flag.Lookup("test.run").Value.String()+flag.Lookup("test.skip").Value.String() != "" {
		return 0
	}
	missed := 0
	pages, _ := filepath.Glob(filepath.Join(peers.SourceRoot(), "docs", "*.md"))
	for _, page := range pages {
		blocks, _ := blocksOf(filepath.Base(page))
		for _, b := range blocks {
			_, ok := followed.Load(b.String())
			if !ok && !slices.ContainsFunc(testedElsewhere, func(name string) bool { return strings.HasPrefix(b.String(), name) }) {
				fmt.Printf("--- FAIL: no test runs the block %v\n", b)
				missed++
			}
		}
	}
	return missed
}

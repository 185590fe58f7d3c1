package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
)

const (
	conformanceScripts = "tests/compat/kubernetes/conformance"
	// The directory of helm/get-tools, which provides the kubelet, kube-proxy and the runtime.
	nodeTools = "build/helm"
	// Most conformance tests wait rather than compute. Ginkgo runs the [Serial] ones alone.
	conformanceProcesses = 8
)

// conformanceSuites returns one suite for each group of conformance tests.
func conformanceSuites(workspace Workspace) (suites []Suite) {
	build := &conformanceBuild{Workspace: workspace}
	for _, group := range conformanceGroups {
		suites = append(suites, conformanceSuite{build, group})
	}
	return suites
}

// A conformanceSuite runs each batch of its tests on a new one-node cluster.
type conformanceSuite struct {
	build *conformanceBuild
	group string
}

func (s conformanceSuite) Info() SuiteInfo {
	// Batches are large because a cluster is expensive to start.
	return SuiteInfo{Name: "conformance/" + s.group, Priority: 2, BatchSize: 120, Paired: true}
}

func (s conformanceSuite) Prepare(ctx context.Context) ([]string, error) {
	s.build.once.Do(func() { s.build.err = s.build.prepare(ctx) })
	return s.build.tests[s.group], s.build.err
}

// Run records the results when the batch ends, because Ginkgo writes its report only then.
func (s conformanceSuite) Run(ctx context.Context, server Server, tests []string, logs string,
	record func(Result)) error {
	dir, err := os.MkdirTemp(logs, server.Name+"-")
	if err != nil {
		return err
	}
	b, report := s.build, filepath.Join(dir, "report.json")
	runErr := runScript(ctx, filepath.Join(dir, "ginkgo.log"),
		filepath.Join(b.Root, conformanceScripts, "with-cluster"),
		filepath.Join(b.Root, nodeTools), b.programs(), b.images(), server.Path, dir,
		"ginkgo", "--no-color", "--silence-skips", "--timeout=2h", "--seed=1",
		fmt.Sprint("--procs=", min(conformanceProcesses, len(tests))),
		"--output-dir="+dir, "--json-report="+filepath.Base(report), "--focus="+ginkgoFocus(tests),
		filepath.Join(b.programs(), "e2e.test"))
	if _, err := os.Stat(filepath.Join(dir, "store-exited")); err == nil {
		for _, test := range tests {
			record(Result{Test: test, Outcome: Crashed, Log: filepath.Join(dir, "store.log")})
		}
		return nil
	}
	// A failed test also fails the command, so its status matters only if there is no report.
	content, err := os.ReadFile(report)
	if err != nil {
		return errors.Join(runErr, err)
	}
	if err := recordGinkgoReport(content, tests, dir, record); err != nil {
		return fmt.Errorf("%s: %w", report, err)
	}
	return os.Remove(report)
}

// A conformanceBuild holds the programs and images that all conformance suites share.
type conformanceBuild struct {
	Workspace
	once  sync.Once
	err   error
	tests map[string][]string // By group.
}

func (b *conformanceBuild) programs() string { return filepath.Join(b.Dir, "conformance/bin") }
func (b *conformanceBuild) images() string   { return filepath.Join(b.Dir, "conformance/images") }

func (b *conformanceBuild) prepare(ctx context.Context) error {
	if _, err := b.Go(ctx, "mod", "download", "k8s.io/kubernetes"); err != nil {
		return err
	}
	module, err := b.Go(ctx, "list", "-m", "-f", "{{.Version}} {{.Dir}}", "k8s.io/kubernetes")
	if err != nil {
		return err
	}
	version, source, _ := strings.Cut(module, " ")
	listed, err := os.ReadFile(filepath.Join(source, "test/conformance/testdata/conformance.yaml"))
	if err != nil {
		return err
	}
	omitted, err := os.ReadFile(filepath.Join(b.Root, conformanceScripts, "omitted.yaml"))
	if err != nil {
		return err
	}
	if b.tests, err = selectConformanceTests(listed, omitted); err != nil {
		return err
	}
	if err := b.compilePrograms(ctx, version); err != nil {
		return err
	}
	log := filepath.Join(b.Dir, "conformance/prepare.log")
	getTools := filepath.Join(b.Root, "tests/compat/helm/get-tools")
	if err := runScript(ctx, log, getTools, filepath.Join(b.Root, nodeTools), "node"); err != nil {
		return err
	}
	makeImages := filepath.Join(b.Root, conformanceScripts, "make-images")
	return runScript(ctx, log, makeImages, source, b.programs(), b.images())
}

// compilePrograms stamps the programs with their version, which some tests check.
func (b *conformanceBuild) compilePrograms(ctx context.Context, version string) error {
	flags := []string{"-gcflags=all=-dwarf=false", "-o", b.programs() + "/",
		"-ldflags=-s -X k8s.io/component-base/version.gitVersion=" + version}
	for _, args := range [][]string{
		append(append([]string{"test", "-c", "-vet=off"}, flags...), "k8s.io/kubernetes/test/e2e"),
		append(append([]string{"build"}, flags...),
			"github.com/onsi/ginkgo/v2/ginkgo",
			"k8s.io/kubernetes/cmd/kube-apiserver",
			"k8s.io/kubernetes/cmd/kube-controller-manager",
			"k8s.io/kubernetes/cmd/kube-scheduler",
			"k8s.io/kubernetes/cmd/kubectl",
			"k8s.io/kubernetes/test/images/agnhost",
			"k8s.io/kubernetes/test/images/nonewprivs",
			"k8s.io/sample-apiserver"),
	} {
		if _, err := b.Go(ctx, args...); err != nil {
			return err
		}
	}
	return nil
}

// runScript writes the script's output to the file log. When ctx is cancelled, it sends SIGTERM to
// the script's process group, and waits until the script has cleaned up.
func runScript(ctx context.Context, log, script string, args ...string) error {
	output, err := os.Create(log)
	if err != nil {
		return err
	}
	defer output.Close()
	command := exec.CommandContext(ctx, script, args...)
	command.Stdout, command.Stderr = output, output
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	command.Cancel = func() error { return syscall.Kill(-command.Process.Pid, syscall.SIGTERM) }
	if err := command.Run(); err != nil {
		return fmt.Errorf("%s: %w; see %s", filepath.Base(script), err, log)
	}
	return nil
}

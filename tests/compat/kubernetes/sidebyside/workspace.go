package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// A Workspace builds the pinned release of Kubernetes.
type Workspace struct {
	// Root is the absolute path of the repository.
	Root string
	// Dir is the absolute path of the directory for programs and results.
	Dir string
}

// newWorkspace returns a workspace in a subdirectory of dir that is named after the pinned release,
// so that results of another release never count.
func newWorkspace(root, dir string) (w Workspace, err error) {
	if w.Root, err = filepath.Abs(root); err != nil {
		return w, err
	}
	release, err := w.Go(context.Background(), "list", "-m", "-f", "{{.Version}}", "k8s.io/kubernetes")
	if err != nil {
		return w, err
	}
	w.Dir, err = filepath.Abs(filepath.Join(dir, release))
	return w, err
}

// Build compiles a main package, and returns the path of the program.
func (w Workspace) Build(ctx context.Context, pkg string) (string, error) {
	return w.compile(ctx, pkg, filepath.Base(pkg), "build")
}

// BuildTest compiles the tests of a package, and returns the path of the program.
func (w Workspace) BuildTest(ctx context.Context, pkg string) (string, error) {
	return w.compile(ctx, pkg, pkg+".test", "test", "-c", "-vet=off")
}

// compile omits debug information, which saves much of the time and of the disk space.
func (w Workspace) compile(ctx context.Context, pkg, name string, verb ...string) (string, error) {
	program := filepath.Join(w.Dir, "bin", name)
	args := append(verb, "-gcflags=all=-dwarf=false", "-ldflags=-s", "-o", program, pkg)
	_, err := w.Go(ctx, args...)
	return program, err
}

// Go runs the go command in the module that pins Kubernetes, and returns its output.
func (w Workspace) Go(ctx context.Context, args ...string) (string, error) {
	command := exec.CommandContext(ctx, "go", args...)
	command.Dir = filepath.Join(w.Root, "tests/compat/kubernetes/upstream")
	command.Env = append(os.Environ(), "CGO_ENABLED=0")
	// The go command does not stop its compilers when it is killed.
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	command.Cancel = func() error { return syscall.Kill(-command.Process.Pid, syscall.SIGKILL) }
	var messages bytes.Buffer
	command.Stderr = &messages
	output, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("go %s: %w\n%s", strings.Join(args, " "), err, &messages)
	}
	return strings.TrimSpace(string(output)), nil
}

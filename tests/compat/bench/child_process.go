package main

// Clients that need much CPU time or memory run in a child process. In the benchmark's own process,
// their goroutines and garbage collections would delay the requests whose latency is measured.

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"syscall"
)

// childCommands maps the first argument of a child process to the function that takes the others.
var childCommands = map[string]func(args []string) error{
	listCommand: listResource,
}

// runChild runs one of childCommands in a new process, and returns its standard output.
func runChild(ctx context.Context, command string, args ...string) (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	cmd := exec.CommandContext(ctx, self, append([]string{command}, args...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	output, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s failed: %w: %s", command, err, lastLine(stderr.String()))
	}
	return string(output), nil
}

// runIfChildProcess runs the command and exits if runChild started this process.
func runIfChildProcess() {
	if len(os.Args) < 2 || childCommands[os.Args[1]] == nil {
		return
	}
	if err := childCommands[os.Args[1]](os.Args[2:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

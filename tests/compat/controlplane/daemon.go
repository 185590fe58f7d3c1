package controlplane

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"syscall"
)

// daemon is a Kubernetes component or a helper program. A component exits when it loses its
// leadership, and is then restarted, as the kubelet would restart it. Any other exit fails the test.
type daemon struct {
	process         atomic.Pointer[os.Process]
	lostLeaderships atomic.Int64
	// stop kills the process and waits for its exit.
	stop func()
}

// startDaemon runs a command in `dir`. Each start writes a log of its own.
func (p *plane) startDaemon(name, dir string, command ...string) *daemon {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	d := &daemon{stop: func() { cancel(); <-done }}
	p.t.Cleanup(d.stop)
	go func() {
		defer close(done)
		for start := 1; ; start++ {
			log := filepath.Join(p.logDir, fmt.Sprintf("%s-%d.log", name, start))
			err := d.run(ctx, dir, log, command)
			if ctx.Err() != nil {
				return
			}
			if text, _ := os.ReadFile(log); !reportsLostLeadership(text) {
				p.t.Errorf("%s exited: %v; see %s", name, err, log)
				return
			}
			d.lostLeaderships.Add(1)
		}
	}()
	return d
}

func (d *daemon) run(ctx context.Context, dir, logPath string, command []string) error {
	log, err := os.Create(logPath)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, log, log
	cmd.Env = []string{"HOME=" + dir} // kwok would load the user's configuration.
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return err
	}
	d.process.Store(cmd.Process)
	return cmd.Wait()
}

func reportsLostLeadership(log []byte) bool {
	return bytes.Contains(bytes.ToLower(log), []byte("leaderelection lost"))
}

package healing

// Tests the recovery commands when they are interrupted, or find no server.

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"kvorum/tests/compat/peers"
)

// recoveryRun is a running command of kvorumutl, with its standard output and error.
type recoveryRun struct {
	*exec.Cmd
	lines  *bufio.Scanner
	output string
	t      *testing.T
}

// startRecovery starts a command, without a terminal if `terminal` is nil.
func (m *member) startRecovery(args string, terminal *os.File) *recoveryRun {
	m.t.Helper()
	// The tool leaves an ignored signal ignored, and the tests may run under nohup.
	all := []string{"--default-signal", peers.Kvorumutl(m.t), "--timeout=1m", "--data-dir", m.DataDir}
	cmd := exec.CommandContext(m.t.Context(), "env", append(all, strings.Fields(args)...)...)
	pipe, err := cmd.StdoutPipe()
	peers.Must(m.t, err)
	cmd.Stderr = cmd.Stdout
	if terminal != nil {
		cmd.Stdin, cmd.Stderr = terminal, terminal
	}
	peers.Must(m.t, cmd.Start())
	return &recoveryRun{Cmd: cmd, lines: bufio.NewScanner(pipe), t: m.t}
}

func (r *recoveryRun) await(text string) *recoveryRun {
	r.t.Helper()
	for !strings.Contains(r.output, text) {
		if !r.lines.Scan() {
			r.t.Fatalf("%v has not printed %q:\n%s", r.Args, text, r.output)
		}
		r.output += r.lines.Text() + "\n"
	}
	return r
}

func (r *recoveryRun) signal(signal syscall.Signal) *recoveryRun {
	peers.Must(r.t, r.Process.Signal(signal))
	return r
}

// expect waits for the exit, and returns the output.
func (r *recoveryRun) expect(code int, text string) string {
	r.t.Helper()
	for r.await(text); r.lines.Scan(); {
		r.output += r.lines.Text() + "\n"
	}
	if err := r.Wait(); r.ProcessState.ExitCode() != code {
		r.t.Fatalf("%v: got %v; want the exit code %d:\n%s", r.Args, err, code, r.output)
	}
	r.t.Log(r.output)
	return r.output
}

// unattendedTerminal returns a pseudoterminal on which nobody types.
func unattendedTerminal(t *testing.T) *os.File {
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	peers.Must(t, err)
	peers.Must(t, unix.IoctlSetPointerInt(int(master.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetInt(int(master.Fd()), unix.TIOCGPTN)
	peers.Must(t, err)
	terminal, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	peers.Must(t, err)
	t.Cleanup(func() { terminal.Close(); master.Close() })
	return terminal
}

func TestRecoverFromBackupIsCancelledUntilThePointOfNoReturn(t *testing.T) {
	t.Parallel()
	c, _ := newBackedUpCluster(t, 1)
	m := c.members[0]
	wrong := fmt.Sprint("recover-from-backup --yes --to-revision=", m.putBackedUp("key", "early"))
	m.putBackedUp("key", "late")
	m.wipe()
	m.startRecovery("recover-from-backup --timeout=1ms", nil).expect(1, "docs/restore.md")
	run := m.startRecovery(wrong, nil) // The server has not started yet.
	m.AddFlags("--cluster-exists")
	m.Launch()
	run.await("Restoring the backup").signal(syscall.SIGINT).expect(130, "is cancelled")
	m.startRecovery(wrong, nil).await("Restoring the backup").signal(syscall.SIGHUP).expect(129, "is cancelled")
	m.startRecovery(wrong, nil).await("Restoring the backup").signal(syscall.SIGKILL).expect(-1, "")

	const atQuestion = "The revision will be bumped"
	terminal := unattendedTerminal(t)
	m.startRecovery("recover-from-backup", terminal).await(atQuestion).signal(syscall.SIGINT).expect(130, "")
	lingering := m.startRecovery("recover-from-backup", terminal).await(atQuestion)
	refusal := m.startRecovery(wrong, nil).expect(1, fmt.Sprintf("`kill -9 %d`", lingering.Process.Pid))
	peers.Must(t, exec.Command("sh", "-c", regexp.MustCompile("kill[^`]*").FindString(refusal)).Run())
	lingering.expect(-1, "")

	output := m.startRecovery(wrong, nil).expect(0, "The point of no return has passed")
	m.expectValue("key", "early")
	m.startRecovery(wrong, nil).expect(1, "an earlier run of this command has completed")

	// The manual's way to undo a completed recovery.
	timeline := regexp.MustCompile(`from timeline (\S+)`).FindStringSubmatch(output)[1]
	m.wipe()
	m.Launch()
	m.startRecovery("recover-from-backup --yes --timeline="+timeline, nil).expect(0, "The cluster serves")
	m.expectValue("key", "late")
}

func TestRecoveryOutlivesTheReaderOfItsOutput(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2).start()
	c.members[1].Kill()
	mustPaste(t, "kvorumutl recover-quorum --yes --timeout=1m --data-dir "+
		c.members[0].DataDir+" 2>&1 | true")
	c.members[0].put("key", "value")
}

func TestRecoverQuorumIsCancelledDuringItsSecondComparison(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2).start()
	survivor, frozen := c.members[0], c.members[1]
	frozen.Pause() // Each comparison lasts until its request times out.
	survivor.startRecovery("recover-quorum --yes", nil).await("Confirmed by --yes").
		signal(syscall.SIGINT).expect(130, "is cancelled")
	survivor.awaitLog("refused a recovery", 0)

	// A tool is killed just after it has sent its confirmation.
	dialogue := survivor.awaitRecoveryQuestion()
	dialogue.send("Y")
	peers.Must(t, dialogue.Close())
	survivor.awaitLog("refused a recovery", 1)

	// The last comparison follows the restart, and can still refuse.
	output := survivor.startRecovery("recover-quorum --yes", nil).await("Restarting the member").
		signal(syscall.SIGINT).expect(130, "is cancelled")
	if strings.Contains(output, "has passed") {
		t.Error("the command has announced the point of no return")
	}
	survivor.awaitLog("the recovery from quorum loss has failed", 0)
	frozen.Resume()
	awaitVoters(t, c.members...)
}

package main

import (
	"os/exec"
	"testing"
)

func TestOnlyAnOrderlyShutdownCountsAsClean(t *testing.T) {
	for script, want := range map[string]bool{
		"exit 0": true, "kill -TERM $$": true, "exit 1": false, "kill -KILL $$": false,
	} {
		if got := stoppedCleanly(exec.Command("sh", "-c", script).Run()); got != want {
			t.Errorf("%s: clean is %t", script, got)
		}
	}
}

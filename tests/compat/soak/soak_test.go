package soak

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"testing"
	"time"

	"kvorum/tests/compat/peers"
)

var (
	full      = flag.Bool("full", false, "Run the full form, unless -test.short is set.")
	duration  = flag.Duration("duration", 2*time.Hour, "Minimum duration of the full form.")
	gigabytes = flag.Float64("gigabytes", 100, "Minimum client writes of the full form, in GB.")
	dataDir   = flag.String("dir", "", "Directory for the members' data and the backup.")
	outDir    = flag.String("out", "", "Directory for the results (default build/soak).")
	judgeOnly = flag.Bool("judge", false, "Judge and plot the samples in -out, without a run.")
)

func TestSoak(t *testing.T) {
	out := *outDir
	if out == "" {
		out = filepath.Join(peers.SourceRoot(), "build", "soak")
	}
	form := shortForm()
	if *full && !testing.Short() {
		if *duration < time.Minute || *gigabytes <= 0 {
			t.Fatal("-duration must be at least 1m, and -gigabytes must be positive")
		}
		form = fullForm(*duration, int64(*gigabytes*1e9))
	} else if *outDir == "" {
		out += "-short" // A routine test run must not overwrite the results of the full form.
	}
	if !*judgeOnly {
		if *dataDir != "" {
			useForTempDirs(t, *dataDir)
		}
		if err := os.MkdirAll(out, 0o755); err != nil {
			t.Fatal(err)
		}
		// The live heap is small, so the default would collect garbage after every few bulk values.
		defer debug.SetGCPercent(debug.SetGCPercent(800))
		soak(t, form, filepath.Join(out, journalName))
	}

	j, err := readJournal(filepath.Join(out, journalName))
	if err != nil {
		t.Fatal(err)
	}
	report, failures := judge(j)
	fmt.Printf("%s\nThe samples, this report and the plot are in %s.\n", report, out)
	for _, failure := range failures {
		t.Error(failure)
		report += "\nFAILED: " + failure
	}
	svg, err := drawPlot(j)
	if err := errors.Join(err,
		os.WriteFile(filepath.Join(out, reportName), []byte(report+"\n"), 0o644),
		os.WriteFile(filepath.Join(out, plotName), svg, 0o644),
	); err != nil {
		t.Error(err)
	}
}

// useForTempDirs makes t.TempDir create its directories under dir.
func useForTempDirs(t *testing.T, dir string) {
	dir, err := filepath.Abs(dir)
	if err == nil {
		err = os.MkdirAll(dir, 0o755)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("TMPDIR", dir)
	t.Setenv("GOTMPDIR", dir)
}

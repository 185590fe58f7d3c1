// Package accidents inflicts infrastructure accidents on real clusters, and checks after each one
// that no data was destroyed, that no acknowledged write was lost silently, and that the reported
// health matched what the clients saw. README.md describes the suite.
//
// This file draws the trials. The files *_accidents_test.go hold the accidents and their repairs,
// and the files check_*_test.go hold the checkers with their unit tests. The files
// backup_*_test.go hold a second set of trials, for the continuous backup, and the files
// procedure_*_test.go a third, which replays the runbooks of etcd's operators. The files
// matrix_*_test.go measure how long each fault leaves each kind of client without service.
package accidents

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"kvorum/tests/compat/accidents/volumes"
	"kvorum/tests/compat/cluster/netns"
	"kvorum/tests/compat/peers"
)

var (
	trialCount    = flag.Int("trials", 0, "number of trials; by default, one of each accident")
	firstTrial    = flag.Int("first", 0, "number of the first trial")
	atOnce        = flag.Int("at-once", 10, "number of trials that run concurrently")
	settleTimeout = flag.Duration("settle", 90*time.Second, "time limit of each wait; the default allows for a loaded host")
)

// outputDir holds the server logs of failed trials.
var outputDir = filepath.Join(peers.SourceRoot(), "build", "accidents")

func TestMain(m *testing.M) {
	os.Exit(volumes.Run(filepath.Join(outputDir, "mnt"), func() int { return netns.Run(m) }))
}

// shape is the configuration of a trial's cluster.
type shape struct {
	size        int
	autoJoin    bool
	separateWAL bool // The WAL has its own volume.
	strictAudit bool // A strict audit log has its own volume.
	clockSteps  bool // The members' wall clocks can be stepped.
}

// accident is a fault together with its repair.
type accident struct {
	name string
	// needs is the part of the shape that the accident requires. The rest is drawn.
	needs shape
	// run inflicts the accident on a healthy cluster, checks the reported health, and then repairs
	// the cluster as an operator would.
	run func(*trial)
}

var catalog = slices.Concat(revertAccidents, copyAccidents, directoryAccidents, diskAccidents, hostAccidents,
	catchUpAccidents)

// withNeeds returns s, changed as far as necessary to satisfy needs.
func (s shape) withNeeds(needs shape) shape {
	if needs.size != 0 {
		s.size = needs.size
	}
	s.autoJoin = s.autoJoin || needs.autoJoin
	s.separateWAL = s.separateWAL || needs.separateWAL
	s.strictAudit = s.strictAudit || needs.strictAudit
	s.clockSteps = s.clockSteps || needs.clockSteps
	return s
}

// plan is everything that a trial's number determines.
type plan struct {
	number    int
	shape     shape
	accidents []accident
	random    *rand.Rand // The source of the accidents' own choices.
}

// drawPlan returns the plan of a trial. Consecutive trials cycle through the catalog, and each
// accident cycles through the sizes with and without --auto-join. After the first cycle, a quarter
// of the trials add a second accident, which strikes the repaired cluster.
func drawPlan(number int) plan {
	random := rand.New(rand.NewPCG(uint64(number), 0))
	cycle, position := number/len(catalog), number%len(catalog)
	first, variant := catalog[position], cycle+position
	drawn := shape{size: 3, autoJoin: variant%2 == 1, separateWAL: random.IntN(2) == 0}
	if variant/2%3 == 2 {
		drawn.size = 1
	}
	p := plan{number: number, shape: drawn.withNeeds(first.needs), accidents: []accident{first}, random: random}
	if cycle > 0 && random.IntN(4) == 0 {
		possible := slices.DeleteFunc(slices.Clone(catalog), func(a accident) bool {
			return p.shape.withNeeds(a.needs) != p.shape
		})
		p.accidents = append(p.accidents, possible[random.IntN(len(possible))])
	}
	return p
}

func (p plan) name() string {
	parts := []string{fmt.Sprint(p.number)}
	for _, a := range p.accidents {
		parts = append(parts, a.name)
	}
	return strings.Join(parts, "_")
}

func TestAccidents(t *testing.T) {
	runTrials(t, len(catalog), func(number int) {
		p := drawPlan(number)
		t.Run(p.name(), func(t *testing.T) { runTrial(t, p) })
	})
}

// runTrials calls run concurrently with the number of each trial that the flags select.
func runTrials(t *testing.T, defaultCount int, run func(number int)) {
	if err := volumes.Available(); errors.Is(err, volumes.ErrNotRoot) {
		t.Skip(err)
	} else if err != nil {
		peers.Missing(t, err.Error())
	}
	// The trials mostly wait, so their concurrency does not follow the number of CPUs as -parallel does.
	slots := make(chan struct{}, *atOnce)
	var running sync.WaitGroup
	for number := *firstTrial; number < *firstTrial+cmp.Or(*trialCount, defaultCount); number++ {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			run(number)
		})
	}
	running.Wait()
}

func TestEachAccidentMeetsEachShapeThatItAllows(t *testing.T) {
	drawn := map[string]bool{}
	key := func(a accident, s shape) string { return fmt.Sprint(a.name, s.size, s.autoJoin) }
	for number := range 300 {
		p, again := drawPlan(number), drawPlan(number)
		if p.name() != again.name() || p.shape != again.shape || p.random.Uint64() != again.random.Uint64() {
			t.Errorf("trial %d is not reproducible", number)
		}
		drawn[key(p.accidents[0], p.shape)] = true
	}
	for _, a := range catalog {
		for _, s := range []shape{{size: 1}, {size: 3}, {size: 1, autoJoin: true}, {size: 3, autoJoin: true}} {
			if !drawn[key(a, s.withNeeds(a.needs))] {
				t.Errorf("%s never meets %+v", a.name, s)
			}
		}
	}
}

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"kvorum/tests/compat/bench/certs"

	"golang.org/x/sys/unix"
)

const usualQuota = 8 << 30

// Plan is a whole comparison.
type Plan struct {
	Sizes    Sizes
	Rounds   int
	Budget   time.Duration // no round begins that would end later than this; 0: all do
	Only     *regexp.Regexp
	Phases   []string // of the sessions that have phases; empty for all
	Servers  []string // "etcd", "kvorum" or both; empty for each session's default
	Dir      string   // data directories are made in it, and removed
	Keep     string   // If it is set, a session that can resume keeps its directories in it.
	Members  int      // of each cluster
	Port     int      // of the first member, which also takes the next; the others take those behind
	Progress io.Writer

	Generator, Reference, Kvorum string // paths of programs

	KvorumFlags []string // Only the members of the side "kvorum" get these.

	secure *certs.Set // of this execution
}

// side is one of the two that are compared.
type side struct {
	name   string
	binary string
}

// Execute runs the plan. A workload that fails is reported with its error and the rest goes on; an
// error is returned only if nothing can be measured.
func (p Plan) Execute(ctx context.Context) (*Report, error) {
	sides := []side{{"etcd", p.Reference}, {"kvorum", p.Kvorum}}
	if len(p.Servers) > 0 {
		sides = slices.DeleteFunc(sides, func(s side) bool { return !slices.Contains(p.Servers, s.name) })
	}
	report := newReport(p)
	for _, side := range sides {
		version, err := versionOf(ctx, side)
		if err != nil {
			return nil, err
		}
		report.Versions = append(report.Versions, version)
	}
	_, err := versionOf(ctx, side{"kvorum", p.Reference})
	report.AgainstKvorum = err == nil
	if p.secure, err = p.makeCertificates(); err != nil {
		return nil, err
	}
	defer p.secure.Remove()
	begin := time.Now()
	for round := 0; round < p.Rounds && p.fits(time.Since(begin), round); round++ {
		for _, session := range p.selected() {
			for _, side := range session.sides(sides, len(p.Servers) > 0) {
				p.progress("round %d of %d: %s: %s", round+1, p.Rounds, side.name, session.names())
				p.runSession(ctx, session, side, report)
			}
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
		}
		slices.Reverse(sides)
		report.Rounds = round + 1
	}
	report.Minutes = time.Since(begin).Minutes()
	report.summarise()
	return report, nil
}

// fits says whether one more round like those before ends within the budget.
func (p Plan) fits(spent time.Duration, rounds int) bool {
	if p.Budget == 0 || rounds == 0 || spent/time.Duration(rounds)*time.Duration(rounds+1) <= p.Budget {
		return true
	}
	p.progress("%d of %d rounds took %v; stopping because another round would exceed the limit of %v", rounds, p.Rounds,
		spent.Round(time.Second), p.Budget)
	return false
}

func (p Plan) selected() []Session {
	only := cmp.Or(p.Only, regexp.MustCompile(""))
	sessions := slices.DeleteFunc(p.sessions(), func(s Session) bool {
		named := strings.Contains(only.String(), s[0].keyword)
		return !named || !slices.ContainsFunc(s, func(w Workload) bool { return only.MatchString(w.Name) })
	})
	for i, session := range sessions {
		sessions[i] = session.withPhases(p.Phases).withMatchingPhases(only)
	}
	return slices.DeleteFunc(sessions, func(s Session) bool { return s.loadsInVain(p.Phases) })
}

// runSession runs each workload of the session on a new cluster. If the first one fails, the others fail
// with it: it prepared what they count on.
func (p Plan) runSession(ctx context.Context, session Session, side side, report *Report) {
	failAll := func(err error) {
		p.progress("  %s: %v", session[0].Name, err)
		for _, workload := range session {
			report.add(workload.Name, side.name, nil, err)
		}
	}
	bed := &Bed{Generator: p.Generator, Sizes: p.Sizes}
	defer func() {
		if err := p.cleanUp(session, bed); err != nil {
			report.add(session[len(session)-1].Name, side.name, nil, err)
		}
	}()
	if err := p.startCluster(ctx, side, session, bed); err != nil {
		failAll(err)
		return
	}
	for i, workload := range session {
		if workload.own && side.name != "kvorum" {
			continue
		}
		bed.announce = func(event string) { p.progress("  phase %s %s %s", workload.Name, side.name, event) }
		sample, err := workload.Run(ctx, bed)
		if err != nil && i == 0 && workload.phase == "" {
			failAll(err)
			return
		}
		if err != nil {
			p.progress("  %s: %v", workload.Name, err)
		}
		report.add(workload.Name, side.name, sample, err)
		if workload.phase != "" {
			if err != nil {
				break // The phase may have left the cluster without a member.
			}
			bed.announce("result " + sample.summary())
		}
	}
}

func (p Plan) keeps(session Session) bool { return p.Keep != "" && session[0].resumable }

// cleanUp stops the members, and removes their cgroups, their volumes and, unless they are kept, their directories.
func (p Plan) cleanUp(session Session, bed *Bed) error {
	bed.sweep.close()
	err := bed.Cluster.Stop()
	for _, member := range bed.Cluster {
		err = errors.Join(err, member.volume.Remove(), member.cgroup.Remove())
		if member.peerProxy != nil {
			member.peerProxy.Close()
		}
	}
	if !p.keeps(session) {
		err = errors.Join(err, os.RemoveAll(bed.dir))
	}
	return err
}

// makeDir returns the absolute path of the directory that holds a session's members.
func (p Plan) makeDir(side side, session Session) (dir string, err error) {
	if p.keeps(session) {
		dir = filepath.Join(p.Keep, side.name)
		err = os.MkdirAll(dir, 0o755)
	} else if err = os.MkdirAll(p.Dir, 0o755); err == nil {
		dir, err = os.MkdirTemp(p.Dir, side.name+"-")
	}
	if err != nil {
		return "", err
	}
	return filepath.Abs(dir)
}

// startCluster starts the bed's members, on empty directories unless they are kept. If one does not
// start, the ends of the logs are in the error.
func (p Plan) startCluster(ctx context.Context, side side, session Session, bed *Bed) (err error) {
	unix.Sync() // or the disk is still busy with what the session before wrote and removed
	if bed.dir, err = p.makeDir(side, session); err != nil {
		return err
	}
	var certificates *certs.Set
	if session.usesTLS() {
		certificates = p.secure
	}
	cluster := newCluster(side.binary, bed.dir, cmp.Or(session[0].members, p.Members), p.Port, certificates)
	for _, member := range cluster {
		member.quotaBytes = usualQuota
		if configure := session[0].configure; configure != nil {
			configure(member)
		}
		if side.name == "kvorum" {
			member.ownFlags = slices.Concat(member.ownFlags, p.KvorumFlags)
		}
	}
	bed.Cluster, bed.Server = cluster, cluster[0]
	if prepare := session[0].prepare; prepare != nil {
		if err := prepare(bed); err != nil {
			return err
		}
	}
	if err := cluster.Start(ctx); err != nil {
		return errors.Join(err, cluster.Stop(), cluster.logTails())
	}
	return nil
}

func (p Plan) progress(format string, args ...any) {
	fmt.Fprintf(p.Progress, format+"\n", args...)
}

func (s Session) names() string {
	var names []string
	for _, workload := range s {
		names = append(names, workload.Name)
	}
	return strings.Join(names, ", ")
}

// sides are those of the two that the session runs on. `named` is true if --servers has selected them.
func (s Session) sides(both []side, named bool) []side {
	if !s[0].own && (named || !s[0].kvorumByDefault) {
		return both
	}
	var kvorum []side
	for _, side := range both {
		if side.name == "kvorum" {
			kvorum = append(kvorum, side)
		}
	}
	return kvorum
}

func (s Session) usesTLS() bool { return s[0].tls }

// makeCertificates makes what the plan needs, which is nothing in plain text.
func (p Plan) makeCertificates() (*certs.Set, error) {
	if !slices.ContainsFunc(p.selected(), Session.usesTLS) {
		return nil, nil
	}
	if err := os.MkdirAll(p.Dir, 0o755); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(p.Dir, "tls-")
	if err != nil {
		return nil, err
	}
	return certs.New(dir)
}

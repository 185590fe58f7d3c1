package main

// This file picks the results of the sweep that need an explanation.

import (
	"fmt"
	"strings"
)

// sweepCosts are the compared metrics. A cost exceeds another if it does so by a quarter, and by `noise`.
var sweepCosts = []struct {
	metric Metric
	noise  float64
}{{CPUTime, 0.2}, {PeakAnonymous, 8}, {PeakDisk, 8}}

// sweepFindings lists the failures of both servers, and the costs of kvorum that grow faster than the
// data or exceed etcd's.
func (r *Report) sweepFindings() (findings []string) {
	for _, shape := range shapes {
		for _, phase := range sweepPhases {
			usual := r.line(sweepName(shape.name, shape.usual, phase.name))
			large := r.line(sweepName(shape.name, sweepFactor*shape.usual, phase.name))
			for _, line := range []*Line{usual, large} {
				if line != nil {
					findings = append(findings, line.failures()...)
					findings = append(findings, line.costsAbove(1, line.Etcd.Median, "costs more than in etcd")...)
				}
			}
			if usual != nil && large != nil {
				findings = append(findings, large.costsAbove(sweepFactor, usual.Kvorum.Median, "grows faster than the data")...)
			}
		}
	}
	return findings
}

func (l *Line) failures() (findings []string) {
	add := func(server string, runs Runs) {
		for _, failure := range runs.Errors {
			summary, _, _ := strings.Cut(failure, "\n")
			findings = append(findings, fmt.Sprintf("%s on %s: %s", l.Name, server, summary))
		}
	}
	add("etcd", l.Etcd)
	add("kvorum", l.Kvorum)
	return findings
}

// costsAbove describes each of kvorum's costs that exceeds a multiple of the reference.
func (l *Line) costsAbove(factor float64, reference Sample, verdict string) (findings []string) {
	for _, cost := range sweepCosts {
		base, measured := reference[cost.metric]
		if value := l.Kvorum.Median[cost.metric]; measured && value > max(1.25*factor*base, factor*base+cost.noise) {
			findings = append(findings, fmt.Sprintf("%s %s: %s is %s against %s", l.Name, verdict, cost.metric,
				threeDigits(value), threeDigits(base)))
		}
	}
	return findings
}

package soak

import (
	"math"
	"slices"
)

const (
	// windowCount is the number of equal windows into which a series is divided.
	windowCount = 6
	// minPoints is the length of the shortest series that can be judged.
	minPoints = 3 * windowCount
	// maxStep is the largest single step that is not growth, as a multiple of the tolerance.
	maxStep = 5
)

// tolerance is the rise that is attributed to noise: an amount in the unit of the series, plus a
// fraction of its first level.
type tolerance struct{ absolute, relative float64 }

// trend describes how a series has developed.
type trend struct {
	first, last float64 // The levels of the first and the last window.
	sustained   float64 // The rise from first to last, apart from the largest step.
	allowed     float64 // The tolerance, in the unit of the series.
}

// grows returns true if the series keeps rising, or has made one very large step.
func (t trend) grows() bool {
	return t.sustained > t.allowed || t.last-t.first > maxStep*t.allowed
}

// trendOf analyzes at least minPoints values that were taken at regular intervals.
//
// The level of a window is its q-quantile. A leak raises a low quantile, whereas bursts, other load
// on the host and the peaks of a sawtooth do not. A single step, such as a thread pool that grows
// once, is not a leak. It can affect two consecutive differences between levels, so the largest
// such pair is dropped, and the other differences are extrapolated to the whole series.
func trendOf(values []float64, q float64, limit tolerance) trend {
	var levels [windowCount]float64
	for i := range levels {
		from, to := i*len(values)/windowCount, (i+1)*len(values)/windowCount
		levels[i] = quantile(values[from:to], q)
	}
	step := math.Inf(-1)
	for i := 2; i < windowCount; i++ {
		step = max(step, levels[i]-levels[i-2])
	}
	first, last := levels[0], levels[windowCount-1]
	return trend{
		first:     first,
		last:      last,
		sustained: (last - first - step) * (windowCount - 1) / (windowCount - 3),
		allowed:   limit.absolute + limit.relative*first,
	}
}

// quantile returns the q-quantile of the values, which must not be empty.
func quantile(values []float64, q float64) float64 {
	return slices.Sorted(slices.Values(values))[int(q*float64(len(values)-1))]
}

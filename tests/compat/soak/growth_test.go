package soak

import (
	"math/rand/v2"
	"testing"
)

const seriesLength = 600

func stepAt(position int, height float64) func(int) float64 {
	return func(i int) float64 {
		if i < position {
			return 0
		}
		return height
	}
}

// growsWithNoise judges a series of about 100 with a tolerance of 10.
func growsWithNoise(shape func(int) float64, noise float64, seed uint64) bool {
	random := rand.New(rand.NewPCG(seed, 0))
	values := make([]float64, seriesLength)
	for i := range values {
		values[i] = 100 + shape(i) + noise*random.NormFloat64()
	}
	return trendOf(values, lowerQuartile, tolerance{absolute: 5, relative: 0.05}).grows()
}

func TestGrowthOfSyntheticSeries(t *testing.T) {
	flat := func(int) float64 { return 0 }
	leak := func(i int) float64 { return 25 * float64(i) / seriesLength }
	sawtooth := func(i int) float64 { return 3 * float64(i%23) }
	bursts := func(i int) float64 { return float64(i % 2 * i) }
	for _, c := range []struct {
		name  string
		shape func(int) float64
		noise float64
		grows bool
	}{
		{"flat", flat, 0, false},
		{"noisy", flat, 10, false},
		{"sawtooth", sawtooth, 2, false},
		{"bursts of other load", bursts, 2, false},
		{"shrinking", func(i int) float64 { return -leak(i) }, 2, false},
		{"filling cache", func(i int) float64 { return min(float64(i)/4, 40) }, 2, false},
		{"drift within the tolerance", func(i int) float64 { return leak(i) / 4 }, 0, false},
		{"very large step", stepAt(300, 80), 2, true},
		{"slow leak", leak, 0, true},
		{"slow leak in noise", leak, 4, true},
		{"slow leak under a sawtooth", func(i int) float64 { return leak(i) + sawtooth(i) }, 1, true},
		{"slow leak under bursts", func(i int) float64 { return leak(i) + bursts(i) }, 1, true},
		{"staircase", func(i int) float64 { return float64(i / 100 * 4) }, 0, true},
		{"late leak", func(i int) float64 { return max(0, float64(i-300)/4) }, 2, true},
	} {
		for seed := range uint64(20) {
			if got := growsWithNoise(c.shape, c.noise, seed); got != c.grows {
				t.Errorf("%s, seed %d: grows is %v, want %v", c.name, seed, got, c.grows)
			}
		}
	}
}

func TestOneStepIsNotGrowthAtAnyPosition(t *testing.T) {
	for position := range seriesLength {
		if growsWithNoise(stepAt(position, 35), 3, uint64(position)) {
			t.Errorf("a step at %d counts as growth", position)
		}
	}
}

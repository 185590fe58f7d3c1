package soak

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
)

// record is one line of a journal file. Exactly one field is set.
type record struct {
	Plan    *plan    `json:"plan,omitempty"`
	Sample  *sample  `json:"sample,omitempty"`
	Outcome *outcome `json:"outcome,omitempty"`
}

// plan is the first record of a journal.
type plan struct {
	Seconds       float64 `json:"seconds"`
	WarmUpSeconds float64 `json:"warm_up_seconds"` // The live data stops growing at this time.
	WriteBytes    int64   `json:"write_bytes"`     // The run must write at least this much.
	// If this is set, the run must write enough to detect an accumulation of small SST files.
	MustDetectFileLeak bool `json:"must_detect_file_leak,omitempty"`
}

// sample holds the measurements of one moment. Its counters are totals since the start.
type sample struct {
	Seconds      float64 `json:"seconds"`
	WrittenBytes int64   `json:"written_bytes"`
	// Values has the measurements by source (a member or wholeCluster) and by quantity. A failed
	// measurement is absent.
	Values     map[string]map[string]float64 `json:"values"`
	Activities map[string]tally              `json:"activities"`
}

// tally counts the operations of one activity.
type tally struct {
	Succeeded int64  `json:"succeeded"`
	Failed    int64  `json:"failed,omitempty"`
	LastError string `json:"last_error,omitempty"`
}

// outcome is the last record of a journal.
type outcome struct {
	Interrupted bool     `json:"interrupted"`
	Problems    []string `json:"problems"` // Exits of members, alarms and different hashes.
	// Idle has the values of a last measurement without load. Only a short run takes it.
	Idle map[string]map[string]float64 `json:"idle,omitempty"`
}

// journal is the contents of a journal file.
type journal struct {
	plan    plan
	samples []sample
	outcome *outcome // It is nil if the run was killed or is still in progress.
}

// readJournal reads a journal file. It ignores a last line that is incomplete.
func readJournal(path string) (*journal, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	j := &journal{}
	for decoder := json.NewDecoder(file); ; {
		var r record
		switch err := decoder.Decode(&r); {
		case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
			if len(j.samples) == 0 {
				return nil, fmt.Errorf("%s has no samples", path)
			}
			return j, nil
		case err != nil:
			return nil, fmt.Errorf("reading %s: %w", path, err)
		case r.Plan != nil:
			j.plan = *r.Plan
		case r.Sample != nil:
			j.samples = append(j.samples, *r.Sample)
		case r.Outcome != nil:
			j.outcome = r.Outcome
		}
	}
}

func (j *journal) last() sample { return j.samples[len(j.samples)-1] }

// isLong returns true if the steady phase has lasted long enough to judge every quantity.
func (j *journal) isLong() bool { return j.last().Seconds-j.plan.WarmUpSeconds >= longRunSeconds }

// series returns the times and values of a quantity, from the given time on.
func (j *journal) series(source, key string, fromSeconds float64) (seconds, values []float64) {
	for _, s := range j.samples {
		if value, ok := s.Values[source][key]; ok && s.Seconds >= fromSeconds {
			seconds, values = append(seconds, s.Seconds), append(values, value)
		}
	}
	return seconds, values
}

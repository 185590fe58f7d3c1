package main

// etcd's resident memory includes the mapped pages of its bbolt file, whereas kvorum reads its files
// through the page cache, which does not count. Anonymous memory excludes file pages for both.

import (
	"errors"
	"time"
)

// The kernel keeps no high-water mark of anonymous memory, so it is sampled.
const anonymousSampleInterval = 20 * time.Millisecond

// withAnonymousPeak calls run, and adds the server's highest anonymous memory meanwhile to its sample.
func (s *Server) withAnonymousPeak(run func() (Sample, error)) (Sample, error) {
	var sample Sample
	finished := make(chan error, 1)
	go func() {
		var err error
		sample, err = run()
		finished <- err
	}()
	var peak float64
	for {
		mib, err := s.anonymousMiB()
		if err != nil {
			return nil, errors.Join(<-finished, err)
		}
		peak = max(peak, mib)
		select {
		case err := <-finished:
			if err != nil {
				return nil, err
			}
			sample[PeakAnonymous] = peak
			return sample, nil
		case <-time.After(anonymousSampleInterval):
		}
	}
}

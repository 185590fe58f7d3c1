package soak

import "time"

// settings are what distinguishes the short form from the full form.
type settings struct {
	duration time.Duration
	warmUp   time.Duration // The live data grows for this long.
	// Users change only for this long. Their records sort before all keys, so each change makes
	// RocksDB rewrite all of level 1, which would hide an accumulation of small SST files.
	userChanges time.Duration
	// The run continues after its duration until clients have written this much.
	minWriteBytes int64
	// If this is set, it also continues until it could detect an accumulation of small SST files.
	mustDetectFileLeak bool
	timeLimit          time.Duration // A run that has not met its goals by this time fails.

	bulkBytesPerSecond float64
	// The history must fill several SST files after compression. Otherwise all records stay in one
	// file, and the run cannot show whether files accumulate.
	randomShare       float64 // The incompressible fraction of a bulk value.
	retainedIntervals int     // A compaction keeps the history of this many compaction intervals.
	retainedBytes     int64   // It keeps more if clients have written less than this in that time.

	sampleInterval     time.Duration
	coldKeyInterval    time.Duration
	compactionInterval time.Duration
	disconnectInterval time.Duration
	operatorInterval   time.Duration

	electionTimeout time.Duration
	backupRetention time.Duration // It is also the interval between base snapshots.
	checkInterval   time.Duration // The members compare their hashes at this interval.
	auditFileBytes  int
	awaitPromotion  bool // If it is false, a guest member is removed while it is a learner.
}

func fullForm(duration time.Duration, writeBytes int64) settings {
	return settings{
		duration:           duration,
		warmUp:             duration / 6,
		userChanges:        duration / 2,
		minWriteBytes:      writeBytes,
		timeLimit:          2*duration + 3*time.Minute,
		bulkBytesPerSecond: 1.005 * float64(writeBytes) / duration.Seconds(),
		randomShare:        0.25,
		retainedIntervals:  1,
		sampleInterval:     min(10*time.Second, duration/60),
		coldKeyInterval:    time.Second,
		compactionInterval: 7 * time.Second,
		disconnectInterval: 5 * time.Second,
		operatorInterval:   min(30*time.Second, duration/30),
		electionTimeout:    4 * time.Second,
		backupRetention:    min(2*time.Minute, duration/4),
		checkInterval:      3 * time.Minute,
		auditFileBytes:     1 << 20,
		awaitPromotion:     true,
	}
}

// shortForm lasts longer on a host that cannot sustain its rate of writes.
func shortForm() settings {
	return settings{
		duration:           60 * time.Second,
		warmUp:             15 * time.Second,
		userChanges:        6 * time.Second,
		mustDetectFileLeak: true,
		timeLimit:          9 * time.Minute, // The run must remain shorter than longRunSeconds.
		bulkBytesPerSecond: 10e6,
		randomShare:        1,
		retainedIntervals:  4,
		retainedBytes:      48 << 20,
		sampleInterval:     500 * time.Millisecond,
		coldKeyInterval:    250 * time.Millisecond,
		compactionInterval: 3 * time.Second,
		disconnectInterval: 250 * time.Millisecond,
		operatorInterval:   2 * time.Second,
		electionTimeout:    2 * time.Second,
		backupRetention:    25 * time.Second,
		checkInterval:      20 * time.Second,
		auditFileBytes:     64 << 10,
	}
}

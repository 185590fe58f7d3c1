#pragma once
// StallDetector decides whether a disk has stalled, from periodic samples of its regular writer and
// of its DiskProbe.
//
// The disk has stalled if either has been inside one operation for `limit` samples and the other
// has completed no write in that time. A slow disk that keeps completing operations has not
// stalled, however long its queue. One exception bounds the wait of clients: a writer that is stuck
// for twice the limit counts even if the probe succeeds.
//
// Time is counted in samples, so a process that was suspended or starved of CPU does not blame its
// disk. Not thread-safe.

#include "server/io_activity.h"

namespace kvorum::server {

class StallDetector {
 public:
  explicit StallDetector(int limit) : limit_(limit) {}

  // Adds a sample. Returns true if the disk has stalled.
  bool Sample(IoActivity::State writer, IoActivity::State probe);

 private:
  struct History {
    void Add(IoActivity::State state, int max_samples);
    bool StuckFor(int samples) const { return last.busy() && unchanged >= samples; }

    IoActivity::State last;
    int unchanged = 0;         // The number of samples since `last` was first seen.
    int without_progress = 0;  // The number of samples since a write completed.
  };

  const int limit_;
  History writer_;
  History probe_;
};

}  // namespace kvorum::server

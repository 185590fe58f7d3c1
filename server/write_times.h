#pragma once
// The times at which a write passed each stage of this member, for tracing (api/tracing/). An
// unknown time is the epoch. The known times are in the order of the fields.

#include "base/clock.h"

namespace kvorum::server {

struct WriteTimes {
  TimePoint waits;        // The request began to wait for its entry.
  TimePoint logged;       // The raft loop appended the entry to the Raft log.
  TimePoint write_begun;  // The WAL stage began to write the entry.
  TimePoint synced;       // The entry became durable on this member.
  TimePoint committed;    // The entry was committed and passed to the apply stage.
  TimePoint apply_begun;
  TimePoint apply_ended;
  TimePoint done;  // The entry was written to the store and the request completed.
};

}  // namespace kvorum::server

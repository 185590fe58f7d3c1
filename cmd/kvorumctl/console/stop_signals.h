#pragma once
// Lets the main thread wait for SIGINT or SIGTERM. The signals are caught rather than blocked,
// because gRPC's threads may already exist.

namespace kvorum::ctl::console {

// Catches both signals from now on, and ignores SIGPIPE, so that a closed standard output does not
// stop the process. Call it only once.
void CatchStopSignals();

// Returns once either signal has arrived since CatchStopSignals.
void WaitForStopSignal();

}  // namespace kvorum::ctl::console

#pragma once
// Unless KVORUM_ALL_STEPS is set, repeated tests run a fifth of their rounds and waits are short.

#include <chrono>
#include <cstdlib>

namespace kvorum::e2e {

inline bool RunsAllSteps() { return std::getenv("KVORUM_ALL_STEPS") != nullptr; }
inline int Rounds(int all) { return RunsAllSteps() ? all : all / 5; }

// Returns the minimum time for which a reader of logs, metrics or traces stalls.
inline std::chrono::seconds ReaderPause() { return std::chrono::seconds(RunsAllSteps() ? 60 : 2); }

}  // namespace kvorum::e2e

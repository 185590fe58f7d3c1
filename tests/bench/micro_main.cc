// Runs the microbenchmarks with the server's mutex settings.

#include <absl/synchronization/mutex.h>
#include <benchmark/benchmark.h>

int main(int argc, char** argv) {
  // Debian's Abseil detects deadlocks by default, with one global lock for all mutexes.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  benchmark::Initialize(&argc, argv);
  if (benchmark::ReportUnrecognizedArguments(argc, argv)) return 1;
  benchmark::RunSpecifiedBenchmarks();
  return 0;
}

// Benchmarks WAL appends, excluding disk latency.

#include <benchmark/benchmark.h>

#include "base/check.h"
#include "base/files/unsynced_env.h"
#include "base/log/log.h"
#include "tests/testing/temp_dir.h"
#include "tests/wal/purge_segments.h"
#include "wal/wal.h"

namespace kvorum::wal {
namespace {

// Appends a batch of 300-byte entries and syncs it.
void Append(benchmark::State& state) {
  CHECK_OK(log::Configure({.level = log::Level::kError}));
  const TempDir dir;
  auto wal =
      Wal::Create(UnsyncedEnv(), dir / "wal", {.node = MemberId(1), .cluster = ClusterId(1)});
  CHECK_OK(wal.status());
  const SharedBytes data(std::string(300, 'd'));
  std::vector<LogEntry> entries(static_cast<size_t>(state.range(0)));
  Index last;
  for (auto _ : state) {
    for (LogEntry& entry : entries) entry = {.term = Term(1), .index = ++last, .data = data};
    CHECK_OK((*wal)->Save({.term = Term(1), .vote = MemberId(1), .commit = last}, entries));
    CHECK_OK((*wal)->ReleaseLockTo(last));
    if ((*wal)->tail_bytes() < 1 << 20)
      CHECK_OK(PurgeSegments(UnsyncedEnv(), dir / "wal", 1).status());
  }
  state.SetItemsProcessed(static_cast<int64_t>(last.value()));
}
BENCHMARK(Append)->Arg(1)->Arg(10)->Arg(100);

}  // namespace
}  // namespace kvorum::wal

#include "server/stages/log_read_stage.h"

#include <algorithm>
#include <utility>

#include "base/log/log.h"
#include "server/exit_on_corruption.h"

namespace kvorum::server {
namespace {

// Only synced entries are requested, so an incomplete record before them is not a torn tail.
bool IsUndecodable(const Status& status) {
  return absl::IsDataLoss(status) || wal::IsUnexpectedEof(status);
}

}  // namespace

LogReadStage::LogReadStage(Env& env, const Clock& clock, std::string wal_dir, OnRead on_read)
    : env_(env), clock_(clock), wal_dir_(std::move(wal_dir)), on_read_(std::move(on_read)) {}

void LogReadStage::Push(raft::LogRead read) { inbox_.Push(std::move(read)); }

bool LogReadStage::Step(Wait wait) {
  const std::vector<raft::LogRead> reads =
      wait == Wait::kYes ? inbox_.PopAll(NextClose()) : inbox_.TryPopAll();
  CloseIdle(clock_.Now());
  std::map<MemberId, const raft::LogRead*> newest;
  for (const raft::LogRead& read : reads) newest[read.to] = &read;
  for (const auto& [to, read] : newest) Serve(*read);
  return !reads.empty();
}

void LogReadStage::Serve(const raft::LogRead& read) {
  Reader& reader = readers_[read.to];
  if (reader.log == nullptr) reader.log = std::make_unique<wal::LogReader>(env_, wal_dir_);
  const wal::LogReader::Range range{.first = read.first, .end = read.end, .term = read.term};
  StatusOr<std::vector<LogEntry>> entries = reader.log->Read(range, read.max_bytes);
  if (IsUndecodable(entries.status())) {
    // A record that is being written looks damaged too, but only once.
    const Status first = entries.status();
    entries = reader.log->Read(range, read.max_bytes);
    if (entries.status() == first) ExitOnDamagedWal(first);
  }
  reader.close_at = clock_.Now() + kIdle;
  if (entries.ok()) return on_read_(read.number, *std::move(entries));
  LOG_WARN("failed to read WAL entries for a follower; sending a snapshot instead",
           {"to", HexId(read.to)}, {"first-index", read.first.value()},
           {"error", entries.status()});
  on_read_(read.number, std::nullopt);
}

void LogReadStage::CloseIdle(TimePoint now) {
  std::erase_if(readers_, [now](const auto& reader) { return reader.second.close_at <= now; });
}

TimePoint LogReadStage::NextClose() const {
  TimePoint next = TimePoint::max();
  for (const auto& [to, reader] : readers_) next = std::min(next, reader.close_at);
  return next;
}

}  // namespace kvorum::server

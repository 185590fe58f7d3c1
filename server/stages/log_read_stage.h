#pragma once
// LogReadStage reads entries from the WAL for lagging followers when the raft loop no longer has
// them in memory. It may block on the disk, which delays only those followers.
//
// Each follower has its own reader, which resumes where it stopped. Idle readers are closed so that
// the space of purged segments is freed.
//
// The stage holds one request per follower and responds with at most one message's worth of
// entries. Push is thread-safe. Everything else, including the callback, runs on the stage's
// thread.

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/files/env.h"
#include "base/raft_entry.h"
#include "base/threads/bounded_queue.h"
#include "raft/ready.h"
#include "server/stages/stage.h"
#include "wal/log_reader.h"

namespace kvorum::server {

class LogReadStage : public Stage {
 public:
  // A reader is closed after being idle for this long.
  static constexpr Duration kIdle = std::chrono::seconds(10);

  // Receives the arguments for RawNode::OnLogRead. Must not block.
  using OnRead = std::function<void(uint64_t number, std::optional<std::vector<LogEntry>>)>;

  // The references must outlive the stage.
  LogReadStage(Env& env, const Clock& clock, std::string wal_dir, OnRead on_read);

  // Queues a read. It replaces any queued read for the same follower, which gets no response.
  void Push(raft::LogRead read);

  bool Step(Wait wait) override;
  void Wake() override { inbox_.Wake(); }

 private:
  struct Reader {
    std::unique_ptr<wal::LogReader> log;
    TimePoint close_at;
  };

  void Serve(const raft::LogRead& read);
  void CloseIdle(TimePoint now);
  TimePoint NextClose() const;

  Env& env_;
  const Clock& clock_;
  const std::string wal_dir_;
  const OnRead on_read_;

  BoundedQueue<raft::LogRead> inbox_{1};  // Raft issues one read per follower at a time.
  std::map<MemberId, Reader> readers_;
};

}  // namespace kvorum::server

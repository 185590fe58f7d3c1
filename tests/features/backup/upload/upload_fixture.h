#pragma once
// Members that consist of a real WAL, the upload jobs and a fake store. A test decides which
// entries each of them applies and who leads, and steps the jobs on a manual clock.

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/serialize.h"
#include "base/strings.h"
#include "features/backup/catalog/catalog.h"
#include "features/backup/upload/base_uploader.h"
#include "features/backup/upload/segment_uploader.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"
#include "tests/testing/manual_clock.h"
#include "tests/testing/memory_object_store.h"
#include "tests/wal/purge_segments.h"
#include "wal/wal.h"

namespace kvorum::backup {

inline LogEntry RequestEntry(Index index, Term term, uint64_t request_id, char key = 'k') {
  etcdserverpb::InternalRaftRequest request;
  request.mutable_header()->set_id(request_id);
  request.mutable_put()->set_key(std::string(200, key));
  return {.term = term, .index = index, .data = SharedBytes(SerializeBounded(request))};
}

inline Revision RevisionAfter(Index index) { return Revision(static_cast<int64_t>(index.value())); }

// A WAL with about 16 entries in each segment.
struct TestWal {
  TestWal() {
    CHECK_OK(env.CreateDirs(paths.member));
    writer = wal::Wal::Create(env, paths.wal, {}, {.segment_bytes = 4096}).value();
  }
  void Append(const LogEntry& entry) const { CHECK_OK(writer->Save({}, {&entry, 1})); }
  void RecordSnapshot(Index index, Term term) const {
    CHECK_OK(writer->SaveSnapshot({index, term, raftpb::ConfState()}));
  }
  void Purge() {
    CHECK_OK(writer->ReleaseLockTo(writer->last_index()));
    CHECK_OK(wal::PurgeSegments(env, paths.wal, 1).status());
  }

  FaultEnv env;
  const server::DataPaths paths{.member = "/member", .wal = "/member/wal"};
  std::unique_ptr<wal::Wal> writer;
  server::WalProgress progress;
};

class FakeExport final : public server::DatabaseExport {
 public:
  explicit FakeExport(Index index) : index_(index) {}
  server::Error Plan(bool* done) override {
    *done = true;
    return server::Error::kOk;
  }
  uint64_t bytes() const override { return unread_.size(); }
  Index index() const override { return index_; }
  Revision revision() const override { return RevisionAfter(index_); }
  const std::string& storage_version() const override { return version_; }
  server::Error Read(size_t, std::string* bytes) override {
    *bytes = std::exchange(unread_, "");
    return server::Error::kOk;
  }

 private:
  const Index index_;
  const std::string version_;
  std::string unread_ = "database";
};

// The parts of Service, without its threads.
struct UploadJobs {
  UploadJobs(LocalMember local, uint64_t seed)
      : member(std::move(local)),
        history(*member.clock, member.start, member.start_term),
        progress(*member.clock, history),
        timekeeper(member, history, progress),
        segments(member, history, progress, handover, NewSeededRandom(2 * seed)),
        bases(member, history, progress, timekeeper, NewSeededRandom(2 * seed + 1)),
        stage(*member.clock) {
    stage.Add(timekeeper);
    stage.Add(segments);
    stage.Add(bases);
  }

  const LocalMember member;
  ApplyHistory history;
  Progress progress;
  Handover handover;
  Timekeeper timekeeper;
  SegmentUploader segments;
  BaseUploader bases;
  server::JobStage stage;
};

struct UploadMember {
  void Apply(const LogEntry& entry) {
    disk.Append(entry);
    if (jobs && entry.term != term)
      jobs->history.OnTermChanged(entry.index, entry.term, leader == id);
    applied = entry.index;
    term = entry.term;
    if (!entry.data.empty()) revision = RevisionAfter(applied);
    if (jobs) jobs->history.OnApplied(applied, revision);
  }
  void InstallSnapshotOf(const UploadMember& other) {
    applied = other.applied;
    term = other.term;
    revision = other.revision;
    disk.RecordSnapshot(applied, term);
    jobs->history.OnSnapshot(applied, term);
    jobs->history.OnApplied(applied, revision);
  }
  BackupStatus status() const { return jobs->progress.status(); }

  MemberId id;
  MemberId leader;
  bool ready = true;
  server::Error read_index = server::Error::kOk;
  Index applied;
  Term term{1};
  Revision revision;
  TestWal disk;
  Target target;
  server::Conditions conditions;
  std::unique_ptr<UploadJobs> jobs;  // Null while the member makes no backup.
};

// Starts the members a_, b_ and c_ in the order of their IDs, with a_ as the leader.
class UploadFixture : public ::testing::Test {
 protected:
  using Call = MemoryObjectStore::Call;
  using Members = std::vector<UploadMember*>;

  UploadFixture() {
    for (UploadMember* const member : all_) {
      member->id = MemberId(++serial_);
      member->leader = a_.id;
      member->target.store =
          std::make_unique<MemoryObjectStore>(bucket_, [this](Call call, const std::string& name) {
            return fails_ && fails_(call, name) ? absl::UnavailableError("injected") : Status();
          });
      Restart(*member);
    }
  }

  void Restart(UploadMember& member) {
    const auto hash = [&member](etcdserverpb::HashKVResponse* response) {
      response->set_hash_revision(member.revision.value());
      return server::Error::kOk;
    };
    member.jobs = std::make_unique<UploadJobs>(
        LocalMember{
            .target = &member.target,
            .config = &config_,
            .env = &member.disk.env,
            .clock = &clock_,
            .wal = &member.disk.progress,
            .conditions = &member.conditions,
            .paths = member.disk.paths,
            .id = member.id,
            .start = member.applied,
            .start_term = member.term,
            .ready = [&member] { return member.ready; },
            .leader = [&member] { return member.leader; },
            .catch_up = [&member] { return member.read_index; },
            .revision = [&member] { return member.revision; },
            .database_bytes = [] { return 0; },
            .export_database = [&member] { return std::make_unique<FakeExport>(member.applied); },
            .hash = hash},
        ++serial_);
  }

  // These require that `members` have applied the same entries.
  void Write(const Members& members, int count) {
    for (int i = 0; i < count; ++i) {
      const LogEntry entry = RequestEntry(members[0]->applied + 1, members[0]->term, ++serial_);
      for (UploadMember* const member : members) member->Apply(entry);
    }
  }
  static void Elect(const Members& members, const UploadMember& leader) {
    const LogEntry entry{.term = leader.term + 1, .index = leader.applied + 1};
    for (UploadMember* const member : members) {
      member->leader = leader.id;
      member->Apply(entry);
    }
  }

  void ExchangeReports() {
    for (UploadMember* const member : reporting_) {
      server::PeerMap peers;
      for (const UploadMember* const peer : reporting_) {
        if (peer == member || !peer->jobs) continue;
        peer->jobs->handover.AddToReport(peer->status().age, &peers[peer->id].report.emplace());
      }
      if (member->jobs) member->jobs->handover.Hear(peers);
    }
  }

  // Runs the jobs, while `writers` apply one entry per second.
  void RunSeconds(int seconds, const Members& writers = {}) {
    for (int tick = 0; tick < 10 * seconds; ++tick) {
      if (tick % 10 == 0 && !writers.empty()) Write(writers, 1);
      ExchangeReports();
      for (UploadMember* const member : all_) {
        for (int steps = 0; member->jobs && member->jobs->stage.Step(server::Wait::kNo); ++steps) {
          ASSERT_LT(steps, 1000) << "a job never pauses";
        }
      }
      clock_.Advance(std::chrono::milliseconds(100));
    }
  }
  // Makes every member find a timeline with the chain "10-10".
  void BackUpTenEntries() {
    Write(all_, 10);
    RunSeconds(2);
  }
  void SetOutage(bool outage) {
    fails_ = [outage](Call, const std::string&) { return outage; };
  }

  // Deletes the objects whose paths contain `part`.
  void DeleteObjects(const std::string& part) {
    absl::MutexLock lock(&bucket_->mutex);
    std::erase_if(bucket_->objects,
                  [&](const auto& object) { return object.first.find(part) != part.npos; });
  }

  std::vector<std::string> Timelines() { return ListTimelines(store_).value(); }
  // These describe the newest timeline.
  size_t Gaps() { return ListGaps(store_, Timelines().back())->size(); }
  size_t Bases() { return ListBases(store_, Timelines().back())->size(); }
  // Returns the restorable indexes, such as "10-20 35-40 | 3-5", where a bar separates timelines.
  std::string Chains() {
    std::string text;
    for (const std::string& timeline : Timelines()) {
      if (!text.empty()) text += " |";
      const std::vector<Chain> chains = ListChains(store_, timeline).value();
      for (const Chain& chain : chains) {
        StrAppend(&text, " ", chain.bases[0].index.value(), "-", chain.last.value());
      }
      if (chains.empty()) text += " none";
    }
    return text.erase(0, 1);
  }

  ManualClock clock_;
  const server::Config config_{};
  uint64_t serial_ = 0;
  const std::shared_ptr<MemoryBucket> bucket_ = std::make_shared<MemoryBucket>();
  MemoryObjectStore store_{bucket_};
  std::function<bool(Call, const std::string& name)> fails_;
  UploadMember a_;
  UploadMember b_;
  UploadMember c_;
  const Members all_ = {&a_, &b_, &c_};
  Members reporting_;  // The members that receive each other's reports.
};

}  // namespace kvorum::backup

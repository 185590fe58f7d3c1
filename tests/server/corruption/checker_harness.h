#pragma once
// A harness for the corruption checkers, with a manual clock and fake peers that respond from a
// table.

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

#include "server/corruption/member_hashes.h"
#include "server/stages/job_stage.h"
#include "tests/testing/manual_clock.h"

namespace kvorum::server {

inline mvcc::CompactionHash HashOf(uint32_t hash, int64_t revision, int64_t compacted = 10) {
  return {.hash = hash, .revision = Revision(revision), .compacted = Revision(compacted)};
}

class FakePeers final : public PeerHashes {
 public:
  void Query(Revision revision, OnResponses done) override {
    asked.push_back(revision.value());
    if (hold) {
      held = std::move(done);
    } else {
      done(responses[revision.value()]);
    }
  }

  std::map<int64_t, std::vector<PeerHash>> responses;  // By revision.
  std::vector<int64_t> asked;
  bool hold = false;
  OnResponses held;
};

class CheckerTest : public ::testing::Test {
 protected:
  static constexpr std::chrono::seconds kInterval{10};

  void Run(Job& checker) {
    stage_.Add(checker);
    Settle();
  }
  void Settle() {
    while (stage_.Step(Wait::kNo)) {
    }
  }
  // Advances the clock and returns the log lines written meanwhile.
  std::string Round(Duration time = kInterval) {
    testing::internal::CaptureStderr();
    clock_.Advance(time);
    Settle();
    return testing::internal::GetCapturedStderr();
  }

  ManualClock clock_;
  JobStage stage_{clock_};
  bool leads_ = true;
  FakePeers peers_;
  std::vector<uint64_t> alarms_;  // The members for which alarms were raised.
};

}  // namespace kvorum::server

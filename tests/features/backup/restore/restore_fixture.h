#pragma once
// A fixture with a member, its backup in memory, and a disk to restore to. While the member only
// puts keys, entry i creates revision i.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "features/backup/restore/restore.h"
#include "tests/features/backup/restore/recorded_member.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/memory_object_store.h"

namespace kvorum::backup {

// Matches a failed StatusOr whose message contains `text`.
MATCHER_P(FailsWith, text, "") {
  *result_listener << arg.status().ToString();
  return !arg.ok() && arg.status().ToString().find(text) != std::string::npos;
}

class BackupFixture : public ::testing::Test {
 protected:
  RestoreRequest NewRequest() {
    warnings_.clear();
    return {.env = &env_,
            .clock = &clock_,
            .store = &store_,
            .keys = &keys_,
            .timeline = member_.timeline(),
            .work_dir = "/work",
            .on_warning = [this](const std::string& text) { warnings_.push_back(text); }};
  }
  void Damage(const std::string& object) {
    absl::MutexLock lock(&store_.bucket().mutex);
    std::string& bytes = store_.bucket().objects.at(object);
    bytes.back() = static_cast<char>(bytes.back() ^ 1);
  }

  ManualClock clock_;
  FaultEnv env_{clock_};
  MemoryObjectStore store_;
  KeyRing keys_;
  RecordedMember member_{store_, keys_};
  std::vector<std::string> warnings_;
};

}  // namespace kvorum::backup

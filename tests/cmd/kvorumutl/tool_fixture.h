#pragma once
// Runs the tool on an Env of the test's choice, and builds small databases for it.

#include <gtest/gtest.h>

#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "base/sha256.h"
#include "cmd/kvorumutl/utl.h"
#include "mvcc/key_value_view.h"
#include "mvcc/revision.h"
#include "tests/mvcc/boltfile/bolt_image.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"
#include "tests/testing/manual_clock.h"

namespace kvorum::utl {

using mvcc::boltfile::Buckets;
using mvcc::boltfile::ReadImage;
using mvcc::boltfile::WriteImage;

inline std::string BigEndian(uint64_t number) {
  std::string bytes;
  AppendBigEndian64(&bytes, number);
  return bytes;
}

// Returns a record of the `key` bucket.
inline std::pair<std::string, std::string> KeyRow(int64_t main, std::string_view key,
                                                  bool tombstone = false) {
  mvcc::KeyValueView kv{.key = key};
  if (!tombstone) {
    kv.create_revision = kv.mod_revision = Revision(main);
    kv.version = 1;
    kv.value = "value";
  }
  return {mvcc::EncodeRowKey({Revision(main)}, tombstone), kv.Encode()};
}

// An encoded authpb.User that has only a name.
inline constexpr char kUserRow[] = "\n\4user";

// Returns a minimal etcd database with two keys, one of them deleted, and one user.
inline Buckets SmallDatabase() {
  return {{"alarm", {}},
          {"auth", {{"authRevision", BigEndian(4)}}},
          {"authRoles", {}},
          {"authUsers", {{"user", kUserRow}}},
          {"cluster", {{"clusterVersion", "3.7.0"}}},
          {"key", {KeyRow(2, "a"), KeyRow(3, "b"), KeyRow(4, "b", true)}},
          {"lease", {}},
          {"members", {{"1f", R"({"id":31,"peerURLs":["http://old:1"],"name":"old"})"}}},
          {"members_removed", {{"2f", "removed"}}},
          {"meta",
           {{"confState", R"({"voters":[31],"auto_leave":false})"},
            {"consistent_index", BigEndian(900)},
            {"storageVersion", "3.7.0"},
            {"term", BigEndian(7)}}}};
}

// Appends the SHA-256 hash, as in a snapshot that etcdctl saves.
inline std::string WithSum(const std::string& image) {
  Sha256 sum;
  sum.Update(image);
  return image + sum.Finish();
}

class ToolTest : public ::testing::Test {
 protected:
  // Runs the tool as etcdutl, with `line` split at whitespace.
  int Run(const std::string& line) {
    std::vector<std::string> words = {"/usr/bin/etcdutl"};
    std::istringstream stream(line);
    for (std::string word; stream >> word;) words.push_back(word);
    return RunWords(words);
  }
  // Runs the tool as kvorumutl, which has more commands and flags than etcdutl.
  int RunOurs(std::vector<std::string> words) {
    words.insert(words.begin(), "kvorumutl");
    return RunWords(words);
  }
  int RunWords(const std::vector<std::string>& words) {
    out_.str("");
    err_.str("");
    return utl::Run(words, context());
  }
  cli::CommandContext context() {
    return {
        .env = &disk(), .clock = &clock_, .out = &out_, .err = &err_, .err_is_terminal = terminal_};
  }
  virtual Env& disk() { return env_; }
  std::string out() const { return out_.str(); }
  std::string err() const { return err_.str(); }

  ManualClock clock_;
  FaultEnv env_{clock_};
  std::ostringstream out_;
  std::ostringstream err_;
  bool terminal_ = false;
};

}  // namespace kvorum::utl

#include "cmd/kvorumutl/database/log_version.h"

#include <gtest/gtest.h>

#include "proto/raft_internal.pb.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::utl {
namespace {

LogEntry Entry(const etcdserverpb::InternalRaftRequest& request) {
  return {.term = Term(1), .index = Index(5), .data = SharedBytes(request.SerializeAsString())};
}

TEST(LogVersionTest, NewestFeatureInTheWalDeterminesTheVersion) {
  etcdserverpb::InternalRaftRequest put;
  put.mutable_put()->set_key("a");
  etcdserverpb::InternalRaftRequest version;
  version.mutable_cluster_version_set()->set_ver("3.5.0");
  std::vector<LogEntry> entries = {Entry(put)};
  const auto minimal = [&] { return (*MinimalRelease(entries))->text(); };
  EXPECT_EQ(minimal(), "3.0.0");
  entries.push_back(Entry(version));
  EXPECT_EQ(minimal(), "3.5.0");
  entries.push_back({.type = EntryType::kConfChange, .index = Index(6)});
  EXPECT_EQ(minimal(), "3.5.0");
  etcdserverpb::InternalRaftRequest test;
  test.mutable_downgrade_version_test()->set_ver("3.99.0");
  entries.push_back(Entry(test));
  EXPECT_EQ(minimal(), "3.99.0");
}

TEST(LogVersionTest, ConfigurationChangesNeedOnlyOldReleases) {
  std::vector<LogEntry> entries = {{.type = EntryType::kConfChange, .index = Index(1)}};
  EXPECT_EQ((*MinimalRelease(entries))->text(), "3.0.0");
  entries.push_back({.type = EntryType::kConfChangeV2, .index = Index(2)});
  EXPECT_EQ((*MinimalRelease(entries))->text(), "3.4.0");
  EXPECT_EQ(*MinimalRelease({}), std::nullopt);
}

// The ID, method and path of the v2 request with which etcd 3.5 publishes the cluster version.
TEST(LogVersionTest, V2RequestsImplyNoRelease) {
  const std::vector<LogEntry> entries = {
      {.index = Index(4), .data = SharedBytes("\x08\x07\x12\x03PUT\x1a\x0a/0/version")}};
  const auto release = MinimalRelease(entries);
  ASSERT_OK(release);
  EXPECT_EQ(*release, std::nullopt);
}

TEST(LogVersionTest, ReportsAnEntryThatIsNotARequest) {
  const std::vector<LogEntry> entries = {{.index = Index(9), .data = SharedBytes("\xff\xff")}};
  EXPECT_CODE(kDataLoss, MinimalRelease(entries));
}

}  // namespace
}  // namespace kvorum::utl

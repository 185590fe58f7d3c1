#include "server/apply/quota.h"

#include <gtest/gtest.h>

#include <cstdio>
#include <fstream>

#include "base/check.h"
#include "base/log/log.h"
#include "tests/server/apply/applier_fixture.h"

namespace kvorum::server {
namespace {

TEST(SpaceCostTest, Table) {
  const struct {
    const char* request;
    int64_t cost;
  } cases[] = {
      {"put { key: 'ab' value: 'cde' }", 256 + 5},
      {"delete_range { key: 'a' }", 0},
      {"compaction { revision: 1 }", 0},
      {"lease_grant { TTL: 5 }", 64},
      {"lease_revoke { ID: 5 }", 0},
      {"alarm { action: ACTIVATE }", 0},
      {"txn { }", 0},
      {"txn { success { request_range { key: 'a' } } }", 0},
      {"txn { success { request_put { key: 'a' } } success { request_put { key: 'b' } } }",
       2 * 257},
      // The more expensive branch counts.
      {"txn { success { request_put { key: 'a' } } failure { request_put { key: 'bcd' } } }", 259},
      // Nested txns count at any depth.
      {"txn { success { request_txn { failure { request_put { key: 'a' } } } }"
       " success { request_put { key: 'b' } } }",
       2 * 257},
  };
  for (const auto& c : cases) {
    const auto request = Request(c.request);
    EXPECT_EQ(SpaceCost(request, KindOf(request)), c.cost) << c.request;
  }
}

// Returns the lines that LogQuota writes, without timestamps and source locations.
std::string LoggedQuota(int64_t quota_bytes) {
  const std::string path = testing::TempDir() + "/quota_log";
  std::remove(path.c_str());
  CHECK_OK(log::Configure({.level = log::Level::kInfo, .outputs = {path}}));
  LogQuota(quota_bytes);
  CHECK_OK(log::Configure({}));
  std::ifstream file(path);
  std::string lines;
  for (std::string line; std::getline(file, line);) {
    lines += line.substr(0, line.find(",\"ts\"")) + line.substr(line.find(",\"msg\"")) + "\n";
  }
  return lines;
}

TEST(LogQuotaTest, LogsTheEffectiveQuotaAndWarnsAboveEightGiB) {
  EXPECT_EQ(LoggedQuota(-1),
            R"({"level":"info","msg":"disabled backend quota","quota-name":"v3-applier",)"
            "\"quota-size-bytes\":-1}\n");
  EXPECT_EQ(LoggedQuota(0),
            R"({"level":"info","msg":"enabled backend quota with default value",)"
            R"("quota-name":"v3-applier","quota-size-bytes":2147483648,"quota-size":"2.1 GB"})"
            "\n");
  EXPECT_EQ(LoggedQuota(kMaxQuotaBytes),
            R"({"level":"info","msg":"enabled backend quota","quota-name":"v3-applier",)"
            R"("quota-size-bytes":8589934592,"quota-size":"8.6 GB"})"
            "\n");
  EXPECT_EQ(LoggedQuota(int64_t{64} << 30),
            R"({"level":"warn","msg":"quota exceeds the maximum value","quota-name":"v3-applier",)"
            R"("quota-size-bytes":68719476736,"quota-size":"69 GB",)"
            R"("quota-maximum-size-bytes":8589934592,"quota-maximum-size":"8.6 GB"})"
            "\n"
            R"({"level":"info","msg":"enabled backend quota","quota-name":"v3-applier",)"
            R"("quota-size-bytes":68719476736,"quota-size":"69 GB"})"
            "\n");
}

class QuotaTest : public ApplierTest {};

TEST_F(QuotaTest, EnforcesAQuotaAboveEightGiB) {
  SetQuota(int64_t{1} << 40);
  EXPECT_TRUE(quota_->Fits(Request("put { key: 'a' }"), RequestKind::kPut));
}

TEST_F(QuotaTest, NegativeMeansNoQuota) {
  SetQuota(-1);
  EXPECT_TRUE(quota_->Fits(Request("put { key: 'a' }"), RequestKind::kPut));
}

TEST_F(QuotaTest, ZeroMeansTheDefault) {
  SetQuota(0);
  EXPECT_TRUE(quota_->Fits(Request("put { key: 'a' }"), RequestKind::kPut));
}

TEST_F(QuotaTest, WriteOverQuotaIsAppliedAndReturnsNoSpace) {
  SetQuota(1);
  const ApplyResult result = Apply("put { key: 'a' value: '1' }");
  EXPECT_EQ(result.error, Error::kNoSpace);
  EXPECT_TRUE(result.raise_no_space);
  EXPECT_EQ(Value("a"), "a=1");
}

TEST_F(QuotaTest, ZeroCostRequestsAlwaysFit) {
  Put("a", "1");
  SetQuota(1);
  EXPECT_EQ(ErrorOf("delete_range { key: 'a' }"), Error::kOk);
  EXPECT_EQ(ErrorOf("txn { success { request_delete_range { key: 'a' } } }"), Error::kOk);
  EXPECT_EQ(ErrorOf("compaction { revision: 1 }"), Error::kOk);
}

TEST_F(QuotaTest, ARefusedRequestRaisesNoAlarm) {
  SetQuota(1);
  const ApplyResult result = Apply("put { key: 'a' lease: 5 }");
  EXPECT_EQ(result.error, Error::kLeaseNotFound);
  EXPECT_FALSE(result.raise_no_space);
}

class AlarmApplierTest : public ApplierTest {
 protected:
  void Raise(const std::string& type) {
    EXPECT_EQ(ErrorOf("alarm { action: ACTIVATE memberID: 3 alarm: " + type + " }"), Error::kOk);
  }
};

TEST_F(AlarmApplierTest, NoSpaceRejectsRequestsThatMayAddData) {
  Put("a", "1");
  EXPECT_EQ(ErrorOf("lease_grant { ID: 1 TTL: 10 }"), Error::kOk);
  Raise("NOSPACE");
  EXPECT_EQ(ErrorOf("put { key: 'a' value: '2' }"), Error::kNoSpace);
  EXPECT_EQ(ErrorOf("lease_grant { ID: 2 TTL: 10 }"), Error::kNoSpace);
  EXPECT_EQ(ErrorOf("txn { failure { request_put { key: 'a' } } }"), Error::kNoSpace);
  EXPECT_EQ(ErrorOf("txn { success { request_delete_range { key: 'x' } } }"), Error::kOk);
  EXPECT_EQ(ErrorOf("delete_range { key: 'a' }"), Error::kOk);
  EXPECT_EQ(ErrorOf("compaction { revision: 1 }"), Error::kOk);
  EXPECT_EQ(ErrorOf("lease_revoke { ID: 1 }"), Error::kOk);
  EXPECT_EQ(ErrorOf("alarm { action: DEACTIVATE memberID: 3 alarm: NOSPACE }"), Error::kOk);
  EXPECT_EQ(ErrorOf("put { key: 'a' value: '2' }"), Error::kOk);
}

TEST_F(AlarmApplierTest, CorruptRejectsKeyAndLeaseRequestsAndTakesPrecedence) {
  Raise("NOSPACE");
  Raise("CORRUPT");
  for (const char* request :
       {"put { key: 'a' }", "delete_range { key: 'a' }", "txn { }", "range { key: 'a' }",
        "compaction { revision: 1 }", "lease_grant { ID: 1 TTL: 1 }", "lease_revoke { ID: 1 }"}) {
    EXPECT_EQ(ErrorOf(request), Error::kCorrupt) << request;
  }
  EXPECT_EQ(ErrorOf("lease_checkpoint { }"), Error::kOk);
  EXPECT_EQ(ErrorOf("alarm { action: GET }"), Error::kOk);
}

TEST_F(AlarmApplierTest, AlarmsAreRestoredFromTheBackend) {
  Raise("NOSPACE");
  ASSERT_OK(store_->Commit({.index = Index(1), .term = Term(1)}));
  AlarmStore reopened;
  ASSERT_OK(reopened.Load(store_->backend()));
  EXPECT_TRUE(reopened.Any(etcdserverpb::NOSPACE));
  EXPECT_FALSE(reopened.Any(etcdserverpb::CORRUPT));
  ASSERT_EQ(reopened.Get(etcdserverpb::NONE).size(), 1u);
  EXPECT_EQ(reopened.Get(etcdserverpb::NONE)[0].memberid(), 3u);
}

}  // namespace
}  // namespace kvorum::server

#include "features/prefix_quota/prefix_quotas.h"

#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <set>

#include "features/prefix_quota/prefix_growth.h"
#include "server/apply/txn.h"
#include "tests/mvcc/usage_fixture.h"

namespace kvorum::prefix_quota {
namespace {

class PrefixQuotasTest : public mvcc::UsageTest {
 protected:
  // "/1/" is exactly full, and "/" has ample space.
  PrefixQuotasTest() {
    options_.counted_prefixes = {"/", "/1/"};
    CommitAndReopen();
    for (const char* key : {"/0/a", "/1/a", "/1/b", "/2/a"}) Put(key, std::string(100, 'v'));
    limits_[1].bytes = ReadLiveBytes("/1/");
    slot_.Set(std::shared_ptr<mvcc::Store>(store_.get(), [](mvcc::Store*) {}));
  }

  // These return parts of a request in Protobuf's text format.
  static std::string PutOf(const char* key, size_t bytes) {
    return StrCat("put {key: '", key, "' value: '", std::string(bytes, 'v'), "'}");
  }
  static std::string DeleteOf(const char* key, const char* end = "") {
    return StrCat("delete_range {key: '", key, "' range_end: '", end, "'}");
  }
  static std::string TxnOf(const std::vector<std::string>& success,
                           const std::vector<std::string>& failure = {}) {
    std::string text = failure.empty() ? "txn {" : "txn {compare {key: 'c'}";
    for (const std::string& op : success) StrAppend(&text, " success {request_", op, "}");
    for (const std::string& op : failure) StrAppend(&text, " failure {request_", op, "}");
    return text + "}";
  }

  server::Error Check(const std::string& text) {
    etcdserverpb::InternalRaftRequest request;
    CHECK(google::protobuf::TextFormat::ParseFromString(text, &request));
    return quotas_.SurelyFits(request) ? server::Error::kOk : quotas_.Check(request, &detail_);
  }
  bool Fits(const std::string& text) { return Check(text) == server::Error::kOk; }

  // Like a validated txn, the result puts no key twice.
  etcdserverpb::TxnRequest RandomTxn(int depth, std::set<std::string>* put_keys) {
    etcdserverpb::TxnRequest txn;
    if (random_() % 2 == 0) txn.add_compare()->set_key(RandomKey());
    for (int n = 0; n < 5; ++n) {
      etcdserverpb::RequestOp* const op = random_() % 3 > 0 ? txn.add_success() : txn.add_failure();
      const std::string key = RandomKey();
      const size_t kind = random_() % 5;
      if (kind == 0 && depth > 0) {
        *op->mutable_request_txn() = RandomTxn(depth - 1, put_keys);
      } else if (kind > 1 && put_keys->insert(key).second) {
        op->mutable_request_put()->set_key(key);
        op->mutable_request_put()->set_value(std::string(random_() % 1000, 'v'));
      } else {
        const std::string ends[] = {"", "", RandomKey(), RandomKey(), std::string(kToTheEnd)};
        op->mutable_request_delete_range()->set_key(key);
        op->mutable_request_delete_range()->set_range_end(ends[random_() % 5]);
      }
    }
    return txn;
  }

  Quotas limits_ = {{"/", 10000}, {"/1/", 0}};
  server::StoreSlot slot_;
  PrefixQuotas quotas_{limits_, slot_};
  std::string detail_;
};

TEST_F(PrefixQuotasTest, LimitIsExact) {
  Delete("/1/b");
  EXPECT_TRUE(Fits(PutOf("/1/c", 100)));
  EXPECT_FALSE(Fits(PutOf("/1/c", 101)));
  EXPECT_FALSE(Fits(TxnOf({PutOf("/1/c", 10), PutOf("/1/d", 10), PutOf("/1/e", 10)})));
}

TEST_F(PrefixQuotasTest, ErrorNamesTheInnermostExceededPrefix) {
  EXPECT_EQ(Check(PutOf("/1/c", 20000)), server::Error::kRefused);
  EXPECT_EQ(detail_, "\"/1/\" is limited to 294 bytes");
  limits_[1].bytes = 30000;
  EXPECT_EQ(Check(PutOf("/1/c", 20000)), server::Error::kRefused);
  EXPECT_EQ(detail_, "\"/\" is limited to 10000 bytes");
  EXPECT_TRUE(Fits(PutOf("elsewhere", 20000)));
}

TEST_F(PrefixQuotasTest, WritesThatGrowNothingPassAboveTheLimit) {
  limits_[1].bytes = 1;
  for (int n = 0; n < 200; ++n) Put("x", "");  // The next revision takes one more byte.
  EXPECT_TRUE(Fits(PutOf("/1/a", 100)));
  EXPECT_TRUE(Fits(PutOf("/1/a", 0)));
  EXPECT_TRUE(Fits("put {key: '/1/a' ignore_value: true lease: 7}"));
  EXPECT_TRUE(Fits(DeleteOf("/1/a")));
  EXPECT_TRUE(Fits(TxnOf({TxnOf({DeleteOf("/1/a")}, {PutOf("/1/a", 100)}), PutOf("/2/b", 9)})));
  EXPECT_FALSE(Fits(PutOf("/1/a", 101)));
  // Concurrent copies of this txn could each count the same delete.
  EXPECT_FALSE(Fits(TxnOf({DeleteOf("/1/a"), PutOf("/1/c", 100)})));
}

TEST_F(PrefixQuotasTest, EveryBranchMustFit) {
  const std::string grow = PutOf("/1/c", 100);
  const std::string free = DeleteOf("/1/a");
  EXPECT_FALSE(Fits(TxnOf({free}, {grow})));
  EXPECT_FALSE(Fits(TxnOf({TxnOf({free}, {TxnOf({grow})})})));
  EXPECT_FALSE(Fits(TxnOf({TxnOf({free}, {DeleteOf("x")}), grow})));
  EXPECT_TRUE(Fits(TxnOf({free, grow}, {free, grow})));
  EXPECT_TRUE(Fits(TxnOf({TxnOf({free}), TxnOf({grow}, {grow})})));
}

TEST_F(PrefixQuotasTest, FreedBytesCountOnceAndOnlyUnderThePrefix) {
  const std::string c = PutOf("/1/c", 100);
  const std::string d = PutOf("/1/d", 100);
  EXPECT_TRUE(Fits(TxnOf({PutOf("/1/a", 90), PutOf("/1/b", 110)})));
  EXPECT_TRUE(Fits(TxnOf({DeleteOf("/", "/1/c"), c, d})));
  EXPECT_FALSE(Fits(TxnOf({DeleteOf("/", "/1/b"), c, d})));
  EXPECT_FALSE(Fits(TxnOf({DeleteOf("/1/b", "\\0"), c, d})));
  EXPECT_FALSE(Fits(TxnOf({DeleteOf("/1/a"), DeleteOf("/1/a"), DeleteOf("/", "/1/b"), c, d})));
  EXPECT_FALSE(Fits(TxnOf({DeleteOf("/1/b", "\\0"), PutOf("/1/b", 100), c})));
}

TEST_F(PrefixQuotasTest, PlaceholderStoreAdmitsNoPut) {
  slot_.SetPlaceholder(slot_.Get());
  EXPECT_EQ(Check(PutOf("/1/c", 1)), server::Error::kRebuilding);
  EXPECT_TRUE(Fits(DeleteOf("/1/a")));
}

TEST_F(PrefixQuotasTest, PredictionBoundsTheGrowthOfRandomTxns) {
  for (int n = 0; n < 200; ++n) Put("x", "");  // All later revisions take two bytes.
  for (int round = 0; round < 2000; ++round) {
    WriteRandomly();
    std::set<std::string> put_keys;
    const etcdserverpb::TxnRequest request = RandomTxn(2, &put_keys);
    const int64_t bound = std::max<int64_t>(PredictGrowth(*store_, request, "/1/").value_or(0), 0);
    const int64_t before = ReadLiveBytes("/1/");
    mvcc::WriteTxn txn = store_->Begin();
    etcdserverpb::TxnResponse response;
    ASSERT_EQ(*server::ApplyTxn(
                  request, false, *store_, txn, [](LeaseId) { return true; }, &response),
              server::Error::kOk);
    txn.End();
    ASSERT_LE(ReadLiveBytes("/1/") - before, bound) << request.DebugString();
  }
}

}  // namespace
}  // namespace kvorum::prefix_quota

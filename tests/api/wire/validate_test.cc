#include "api/wire/validate.h"

#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <atomic>
#include <cstdlib>
#include <new>

// The tests measure work by counting allocations. The operators are not inlined, because the
// compiler would then warn about mismatched new and free.
static std::atomic<int64_t> allocations{0};
[[gnu::noinline]] void* operator new(size_t size) {
  ++allocations;
  void* const bytes = std::malloc(size);
  if (bytes == nullptr) throw std::bad_alloc();
  return bytes;
}
[[gnu::noinline]] void operator delete(void* bytes) noexcept { std::free(bytes); }
[[gnu::noinline]] void operator delete(void* bytes, size_t) noexcept { std::free(bytes); }

namespace kvorum::api {
namespace {

using etcdserverpb::TxnRequest;
using server::Error;

template <typename Message>
Message FromText(const std::string& text) {
  Message message;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &message)) << text;
  return message;
}

TEST(ValidateTest, Range) {
  const auto check = [](const std::string& text) {
    return CheckRange(FromText<etcdserverpb::RangeRequest>(text));
  };
  EXPECT_EQ(check("key: 'a'"), Error::kOk);
  EXPECT_EQ(check("range_end: 'b'"), Error::kEmptyKey);
  EXPECT_EQ(check("key: 'a' sort_order: DESCEND sort_target: VALUE"), Error::kOk);
  EXPECT_EQ(check("key: 'a' limit: -1 revision: -5"), Error::kOk);
  etcdserverpb::RangeRequest request;
  request.set_key("a");
  request.set_sort_order(static_cast<etcdserverpb::RangeRequest::SortOrder>(3));
  EXPECT_EQ(CheckRange(request), Error::kInvalidSortOption);
  request.clear_sort_order();
  request.set_sort_target(static_cast<etcdserverpb::RangeRequest::SortTarget>(5));
  EXPECT_EQ(CheckRange(request), Error::kInvalidSortOption);
}

TEST(ValidateTest, Put) {
  const auto check = [](const std::string& text) {
    return CheckPut(FromText<etcdserverpb::PutRequest>(text));
  };
  EXPECT_EQ(check("key: 'a'"), Error::kOk);
  EXPECT_EQ(check("value: 'a'"), Error::kEmptyKey);
  EXPECT_EQ(check("key: 'a' value: 'v' ignore_value: true"), Error::kValueProvided);
  EXPECT_EQ(check("key: 'a' ignore_value: true"), Error::kOk);
  EXPECT_EQ(check("key: 'a' lease: 1 ignore_lease: true"), Error::kLeaseProvided);
  EXPECT_EQ(check("key: 'a' lease: 1 ignore_value: true"), Error::kOk);
}

TEST(ValidateTest, DeleteRange) {
  etcdserverpb::DeleteRangeRequest request;
  EXPECT_EQ(CheckDeleteRange(request), Error::kEmptyKey);
  request.set_key("a");
  EXPECT_EQ(CheckDeleteRange(request), Error::kOk);
}

Error Check(const std::string& text, int64_t max_ops = 128) {
  return CheckTxn(FromText<TxnRequest>(text), max_ops);
}

std::string Put(const std::string& key) { return "request_put { key: '" + key + "' }"; }
std::string Del(const std::string& key, const std::string& end = "") {
  return "request_delete_range { key: '" + key + "' range_end: '" + end + "' }";
}

TEST(ValidateTest, TxnShapes) {
  EXPECT_EQ(Check(""), Error::kOk);
  EXPECT_EQ(Check("compare { value: 'x' }"), Error::kEmptyKey);
  EXPECT_EQ(Check("success { request_range { } }"), Error::kEmptyKey);
  EXPECT_EQ(Check("failure { request_put { } }"), Error::kEmptyKey);
  EXPECT_EQ(Check("success { }"), Error::kKeyNotFound);
  EXPECT_EQ(Check("success { request_txn { failure { } } }"), Error::kKeyNotFound);
  EXPECT_EQ(Check("success { request_put { key: 'a' value: 'v' ignore_value: true } }"),
            Error::kValueProvided);
}

TEST(ValidateTest, LongestListOfATxnCounts) {
  const std::string put = "success { request_range { key: 'a' } } ";
  const std::string fail = "failure { request_range { key: 'a' } } ";
  const std::string compare = "compare { key: 'a' } ";
  EXPECT_EQ(Check(put + put + fail + fail + compare, 2), Error::kOk);
  EXPECT_EQ(Check(put + put + put, 2), Error::kTooManyOps);
  EXPECT_EQ(Check(fail + fail + fail, 2), Error::kTooManyOps);
  EXPECT_EQ(Check(compare + compare + compare, 2), Error::kTooManyOps);
  // The number of operations is checked before their contents.
  EXPECT_EQ(Check("success { } success { }", 1), Error::kTooManyOps);
}

TEST(ValidateTest, NestingConsumesTheBudgetAndSiblingsDoNot) {
  const std::string leaf = "request_range { key: 'a' }";
  const std::string nested = "request_txn { success { " + leaf + " } }";
  EXPECT_EQ(Check("success { " + nested + " }", 2), Error::kOk);
  EXPECT_EQ(Check("success { " + nested + " }", 1), Error::kTooManyOps);
  EXPECT_EQ(Check("success { " + nested + " } success { " + nested + " }", 3), Error::kOk);
  EXPECT_EQ(Check("success { request_txn { success { " + nested + " } } }", 2), Error::kTooManyOps);
}

TEST(ValidateTest, DuplicateKeys) {
  struct Case {
    const char* what;
    std::string txn;
    Error expected;
  };
  const auto ok = [](const std::string& op) { return "success { " + op + " } "; };
  const auto no = [](const std::string& op) { return "failure { " + op + " } "; };
  const auto txn = [](const std::string& lists) { return "request_txn { " + lists + " } "; };
  const Error dup = Error::kDuplicateKey;
  const std::string from_b = Del("b", "\\000");
  const std::string keep_b = "request_put { key: 'b' ignore_value: true }";
  const Case cases[] = {
      {"two puts", ok(Put("a")) + ok(Put("a")), dup},
      {"in the failure list", no(Put("a")) + no(Put("a")), dup},
      {"different keys", ok(Put("a")) + ok(Put("b")), Error::kOk},
      {"one in each list", ok(Put("a")) + no(Put("a")), Error::kOk},
      {"put and delete", ok(Put("a")) + ok(Del("a")), dup},
      {"delete then put", ok(Del("a")) + ok(Put("a")), dup},
      {"put inside an interval", ok(Del("a", "c")) + ok(Put("b")), dup},
      {"put at its end", ok(Del("a", "c")) + ok(Put("c")), Error::kOk},
      {"put before it", ok(Del("b", "c")) + ok(Put("a")), Error::kOk},
      {"deletes overlap", ok(Del("a", "c")) + ok(Del("b", "d")), Error::kOk},
      {"empty interval", ok(Del("b", "a")) + ok(Put("b")), Error::kOk},
      {"nested empty interval", ok(txn(ok(Del("b", "b")))) + ok(Put("b")), Error::kOk},
      {"merged intervals", ok(Del("a", "c")) + ok(Del("b", "e")) + ok(Put("d")), dup},
      {"from key: its key", ok(Del("b", "\\000")) + ok(Put("b")), Error::kOk},
      {"from key: a later key", ok(Del("b", "\\000")) + ok(Put("c")), Error::kOk},
      {"from key, then ignore_value", ok(from_b) + ok(keep_b), dup},
      {"from key, then ignore_lease",
       no(from_b) + no("request_put { key: 'c' ignore_lease: true }"), dup},
      {"nested from key, then ignore_value", ok(txn(no(from_b))) + ok(txn(no(keep_b))), dup},
      {"ignore_value, then from key", ok(keep_b) + ok(from_b), Error::kOk},
      {"from a later key, then ignore_value", ok(Del("c", "\\000")) + ok(keep_b), Error::kOk},
      {"from key and ignore_value in different branches", ok(txn(ok(from_b) + no(keep_b))),
       Error::kOk},
      {"nested put and put", ok(txn(ok(Put("a")))) + ok(Put("a")), dup},
      {"both branches of a nested txn", ok(txn(ok(Put("a")) + no(Put("a")))), Error::kOk},
      {"then a put beside it", ok(txn(ok(Put("a")) + no(Put("a")))) + ok(Put("a")), dup},
      {"two nested txns", ok(txn(ok(Put("a")))) + ok(txn(no(Put("a")))), dup},
      {"nested delete, then put", ok(txn(ok(Del("a", "c")))) + ok(Put("b")), dup},
      {"delete here, nested put", ok(txn(ok(Put("b")))) + ok(Del("a", "c")), dup},
      {"nested put, later nested delete", ok(txn(ok(Put("b")))) + ok(txn(ok(Del("a", "c")))),
       Error::kOk},
      {"nested delete, later nested put", ok(txn(ok(Del("a", "c")))) + ok(txn(ok(Put("b")))), dup},
      {"nested from-key delete stays below", ok(txn(ok(Del("b", "\\000")))) + ok(Put("b")),
       Error::kOk},
      {"within a nested list", ok(txn(no(Put("a")) + no(Put("a")))), dup},
      {"one delete here, many nested puts",
       ok(Del("b", "c")) + ok(txn(ok(Put("a")) + ok(Put("b")) + no(Put("c")))), dup},
      {"one delete here, many nested puts around it",
       ok(Del("b", "c")) + ok(txn(ok(Put("a")) + ok(Put("c")) + no(Put("d")))), Error::kOk},
      {"many nested puts, one of them here",
       ok(txn(ok(Put("a")) + ok(Put("b")) + no(Put("c")))) + ok(txn(ok(Put("b")))), dup},
      {"ranges do not count", ok("request_range { key: 'a' }") + ok(Put("a")), Error::kOk},
  };
  for (const Case& c : cases) EXPECT_EQ(Check(c.txn), c.expected) << c.what;
}

// Otherwise, validating a 1 MB request would block the event loop for seconds.
TEST(ValidateTest, DepthDoesNotMultiplyTheWork) {
  constexpr int kDepth = 40;
  constexpr int kKeys = 5000;
  TxnRequest txn;
  TxnRequest* innermost = &txn;
  for (int i = 0; i < kDepth; ++i) innermost = innermost->add_success()->mutable_request_txn();
  for (int i = 0; i < kKeys; ++i) {
    innermost->add_success()->mutable_request_put()->set_key("put" + std::to_string(i));
    auto* const deletion = innermost->add_failure()->mutable_request_delete_range();
    deletion->set_key("delete" + std::to_string(i));
  }
  const int64_t before = allocations;
  EXPECT_EQ(CheckTxn(txn, kDepth + kKeys), Error::kOk);
  EXPECT_LT(allocations - before, 10 * kKeys);
}

TEST(ValidateTest, ReadOnlyAndSerializable) {
  const auto read_only = [](const char* text) { return IsReadOnly(FromText<TxnRequest>(text)); };
  EXPECT_TRUE(read_only(""));
  EXPECT_TRUE(read_only("success { request_range { key: 'a' } }"));
  EXPECT_FALSE(read_only("failure { request_put { key: 'a' } }"));
  EXPECT_FALSE(read_only("success { request_txn { } }"));
  const auto serializable = [](const char* text) {
    return IsSerializable(FromText<TxnRequest>(text));
  };
  EXPECT_TRUE(serializable("compare { key: 'a' }"));
  EXPECT_TRUE(serializable("success { request_range { key: 'a' serializable: true } }"));
  EXPECT_FALSE(
      serializable("success { request_range { key: 'a' serializable: true } } "
                   "failure { request_range { key: 'a' } }"));
}

}  // namespace
}  // namespace kvorum::api

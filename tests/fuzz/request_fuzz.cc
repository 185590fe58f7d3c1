// Fuzzes the apply path. The input is a sequence of client requests, each prefixed with its varint
// length. Those that pass API validation are applied to one store in order.
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/util/delimited_message_util.h>

#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include "api/wire/validate.h"
#include "base/log/log.h"
#include "server/apply/legacy_request.h"
#include "tests/fuzz/message_mutator.h"
#include "tests/fuzz/target.h"
#include "tests/server/apply/applier_fixture.h"

namespace kvorum::server::request_fuzz {
namespace {

constexpr int64_t kMaxTxnOperations = 128;

class RequestTarget : public ApplierTest {
 public:
  RequestTarget() { SetUp(); }
  void Apply(const etcdserverpb::InternalRaftRequest& request) {
    const int64_t before = revision();
    applier_->Apply(request, {.kind = KindOf(request), .want_response = true});
    CHECK(revision() == before || revision() == before + 1);
  }

 private:
  void TestBody() override {}
};

bool PassesTheApi(const etcdserverpb::InternalRaftRequest& request) {
  switch (KindOf(request)) {
    case RequestKind::kPut:
      return api::CheckPut(request.put()) == Error::kOk;
    case RequestKind::kDeleteRange:
      return api::CheckDeleteRange(request.delete_range()) == Error::kOk;
    case RequestKind::kTxn:
      return api::CheckTxn(request.txn(), kMaxTxnOperations) == Error::kOk;
    case RequestKind::kCompaction:
    case RequestKind::kLeaseGrant:
    case RequestKind::kLeaseRevoke:
    case RequestKind::kAlarm:
    case RequestKind::kAuthChange:
      return true;
    default:
      return false;  // Only members send the other types.
  }
}

std::string_view TakeRequest(std::string_view* bytes) {
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const uint8_t*>(bytes->data()),
                                            static_cast<int>(bytes->size()));
  uint32_t length = 0;
  if (!in.ReadVarint32(&length)) return std::exchange(*bytes, {});
  bytes->remove_prefix(static_cast<size_t>(in.CurrentPosition()));
  const std::string_view request = bytes->substr(0, length);
  bytes->remove_prefix(request.size());
  return request;
}

void ApplyAll(std::string_view bytes) {
  std::optional<RequestTarget> target;  // Created lazily, because opening a store is slow.
  while (!bytes.empty()) {
    etcdserverpb::InternalRaftRequest request;
    if (!ParseLeniently(TakeRequest(&bytes), &request)) continue;
    if (request.has_range()) {  // A range read enters the Raft log only inside a txn.
      const etcdserverpb::RangeRequest range = request.range();
      request.Clear();
      *request.mutable_txn()->add_success()->mutable_request_range() = range;
    }
    if (!PassesTheApi(request)) continue;
    if (!target) target.emplace();
    target->Apply(request);
  }
}

#ifdef KVORUM_FUZZER

// Changes one request of the sequence, repeats one or drops one.
std::string ChangeSequence(std::string_view bytes, unsigned seed) {
  std::vector<etcdserverpb::InternalRaftRequest> requests;
  while (!bytes.empty()) {
    etcdserverpb::InternalRaftRequest request;
    if (ParseLeniently(TakeRequest(&bytes), &request)) requests.push_back(std::move(request));
  }
  MessageMutator mutator(seed);
  if (!requests.empty()) {
    const size_t chosen = mutator.Below(requests.size());
    const size_t choice = mutator.Below(8);
    if (choice == 0) {
      requests.erase(requests.begin() + static_cast<std::ptrdiff_t>(chosen));
    } else if (choice == 1) {
      requests.push_back(requests[chosen]);
    } else {
      mutator.Change(&requests[chosen], /*top=*/true);
    }
  }
  std::ostringstream out;
  for (const auto& request : requests) {
    CHECK(google::protobuf::util::SerializeDelimitedToOstream(request, &out));
  }
  return out.str();
}

#endif  // KVORUM_FUZZER

}  // namespace

#ifdef KVORUM_FUZZER
extern "C" size_t LLVMFuzzerCustomMutator(uint8_t* data, size_t size, size_t max_size,
                                          unsigned seed) {
  const std::string changed = ChangeSequence({reinterpret_cast<const char*>(data), size}, seed);
  if (seed % 8 == 0 || changed.empty() || changed.size() > max_size) {
    return LLVMFuzzerMutate(data, size, max_size);
  }
  return changed.copy(reinterpret_cast<char*>(data), max_size);
}
#endif

KVORUM_FUZZ(request, bytes) {
  static const Status quiet = log::Configure({.level = log::Level::kFatal});
  CHECK_OK(quiet);
  (void)ParseLegacyRequest(bytes);
  ApplyAll(bytes);
}

}  // namespace kvorum::server::request_fuzz

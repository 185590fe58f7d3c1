#include "api/services/waiter_queue.h"

#include <absl/strings/str_cat.h>

#include <algorithm>
#include <utility>
#include <variant>

#include "api/rpc/admission.h"
#include "api/wire/errors.h"
#include "api/wire/validate.h"
#include "base/serialize.h"
#include "server/lease/lessor.h"

namespace kvorum::api {

using etcdserverpb::InternalRaftRequest;
using etcdserverpb::RangeRequest;
using server::Error;

namespace {

constexpr int64_t kLeaseSeconds = 60;
// The server chooses the number of operations in these txns, so --max-txn-ops does not apply.
constexpr int64_t kMaxWaiterTxnOps = 2;

}  // namespace

grpc::Status WaiterQueueStatus(Error error) {
  const grpc::Status status = ToStatus(error);
  const bool ended = error == Error::kContextCanceled || error == Error::kDeadlineExceeded;
  if (status.ok() || ended || IsDiskFault(error) || IsQuarantine(error)) return status;
  return {grpc::StatusCode::UNKNOWN, status.error_message()};
}

grpc::Status WaiterQueueStatus(const char* text) { return {grpc::StatusCode::UNKNOWN, text}; }

Task<grpc::Status> ReadRequest(StreamCall& call, google::protobuf::MessageLite* request) {
  ByteBuffer bytes;
  const bool received = co_await call.Read(&bytes);
  if (!received) co_return ToStatus(Error::kContextCanceled);
  if (call.deadline() <= SystemClock().Now()) co_return ToStatus(Error::kDeadlineExceeded);
  co_return call.Parse(bytes, request);
}

Task<grpc::Status> Respond(StreamCall& call, const google::protobuf::MessageLite& response) {
  ByteBuffer bytes = Encode(response);
  const bool sent = co_await call.Write(&bytes);
  co_return sent ? grpc::Status::OK : ToStatus(Error::kContextCanceled);
}

etcdserverpb::Compare CreatedAt(const std::string& key, int64_t revision) {
  etcdserverpb::Compare compare;
  compare.set_key(key);
  compare.set_target(etcdserverpb::Compare::CREATE);
  compare.set_result(etcdserverpb::Compare::EQUAL);
  compare.set_create_revision(revision);
  return compare;
}

etcdserverpb::TxnRequest DeleteIf(etcdserverpb::Compare condition, const std::string& key) {
  etcdserverpb::TxnRequest txn;
  *txn.add_compare() = std::move(condition);
  txn.add_success()->mutable_request_delete_range()->set_key(key);
  return txn;
}

bool IsTimeout(Error error) {
  return error == Error::kTimeout || error == Error::kTimeoutDueToLeaderFail ||
         error == Error::kTimeoutDueToConnectionLost || error == Error::kDeadlineExceeded;
}

bool IsTransient(Error error) {
  return IsTimeout(error) || error == Error::kTooManyRequests || error == Error::kNoLeader ||
         error == Error::kLeaderChanged || error == Error::kProposalDropped ||
         error == Error::kRebuilding || error == Error::kNotRecorded || IsDiskFault(error);
}

WaiterQueue::WaiterQueue(StreamCall* call, WaiterQueueState* state, std::string_view name)
    : call_(*call),
      state_(*state),
      server_(*state->services.server),
      authenticator_(*state->services.authenticator),
      prefix_(std::string(name) + "/"),
      prefix_end_(std::string(name) + "0") {  // '0' follows '/'.
  if (!name.empty()) call_.observed.SetKeys(prefix_, prefix_end_);
}

// Formats the lease ID as signed hexadecimal, as Go does.
std::string WaiterQueue::KeyOf(int64_t lease) const {
  const uint64_t size = lease < 0 ? -static_cast<uint64_t>(lease) : static_cast<uint64_t>(lease);
  return absl::StrCat(prefix_, lease < 0 ? "-" : "", absl::Hex(size));
}

RangeRequest WaiterQueue::FirstInOrder(RangeRequest::SortOrder order) const {
  RangeRequest request;
  request.set_key(prefix_);
  request.set_range_end(prefix_end_);
  request.set_sort_target(RangeRequest::CREATE);
  request.set_sort_order(order);
  request.set_limit(1);
  request.set_keys_only(true);  // The index answers this without reading any value.
  return request;
}

etcdserverpb::ResponseHeader WaiterQueue::HeaderAt(int64_t revision) const {
  etcdserverpb::ResponseHeader header;
  header.set_revision(revision);
  state_.services.interceptors->FillHeader(&header);
  return header;
}

grpc::Status WaiterQueue::StatusOfWrite(Error error) const {
  return error == Error::kRefused ? refusal_ : WaiterQueueStatus(error);
}

// ---- Authentication -----------------------------------------------------------------------------

void WaiterQueue::BeginWaiting(std::string own_key) {
  waiting_ = true;
  login_ = user_;
  own_key_ = std::move(own_key);
  call_.on_users_changed = [this] { CheckStillPermitted(); };
  CheckStillPermitted();  // The notification may have preceded the callback.
}

Error WaiterQueue::CheckStillPermitted() {
  Error error = Error::kOk;
  do {
    error = CheckCurrentPermissions();
  } while (error == Error::kAuthOldRevision);
  if (error != Error::kOk) call_.Stop(error);
  return error;
}

Error WaiterQueue::CheckCurrentPermissions() {
  const server::AuthStore& auth = server_.auth();
  if (!auth.enabled()) return Error::kOk;
  if (user_.revision == 0) {  // The RPC began before authentication was enabled.
    const server::AuthInfo user = authenticator_.IdentifyNow(call_.context);
    const bool has_stale_token = TokenOf(call_.context) && authenticator_.IsStale(user);
    if (user.revision == 0 || has_stale_token) return Error::kPermissionDenied;
    login_ = user_ = user;
  }
  user_.revision = auth.revision();
  if (authenticator_.HasNewPassword(call_.context, login_)) return Error::kInvalidAuthToken;
  const Error error = MayReadContenders();
  return error != Error::kOk || own_key_.empty() ? error : auth.MayWrite(user_, own_key_, {});
}

Error WaiterQueue::MayReadContenders() const {
  return server_.auth().MayRead(user_, prefix_, prefix_end_);
}

Error WaiterQueue::RecheckAuth() {
  return authenticator_.Recheck(call_.context, &user_, [this] { return MayReadContenders(); });
}

Task<Error> WaiterQueue::Identify() {
  if (waiting_) co_return CheckStillPermitted();
  if (!authenticator_.enabled()) co_return Error::kOk;
  const Error error = co_await authenticator_.Identify(call_, &user_);
  co_await call_.loop().Switch();
  co_return error;
}

// ---- Writes -------------------------------------------------------------------------------------

Task<Error> WaiterQueue::ProposeAsClient(RaftRequest request, server::ApplyResponse* response,
                                         std::shared_ptr<server::TxnReceipt> receipt) {
  Admission admission(&server_, state_.services.budgets, &call_);
  const Error admitted = co_await admission.ReserveProposal(*request);
  if (admitted != Error::kOk) co_return admitted;
  const Error identified = co_await Identify();
  if (identified != Error::kOk) co_return identified;
  StaleWriteRetry retry(&authenticator_, &call_.context, server_.config().request_timeout());
  for (;;) {
    // An attempt that is refused leaves the receipt empty, so the next attempt can use it.
    const Error error = co_await ProposeOnce(request, response, receipt);
    if (error == Error::kOk) admission.OnApplied();
    if (!NeedsRefresh(error) || request == nullptr || !retry.Next(&user_)) {
      co_return error;
    }
    admission.OnProposedAgain();
  }
}

Task<Error> WaiterQueue::ProposeOnce(RaftRequest& request, server::ApplyResponse* response,
                                     std::shared_ptr<server::TxnReceipt> receipt) {
  if (call_.over()) co_return Error::kContextCanceled;
  SetUser(user_, request.get());
  for (const std::unique_ptr<WriteCheck>& check : state_.services.interceptors->write_checks()) {
    if (check->SurelyPasses(*request)) continue;
    const Error error = co_await check->Check(call_.loop(), call_.deadline(), *request, &refusal_);
    co_await call_.loop().Switch();
    if (error != Error::kOk) co_return error;
    if (call_.over()) co_return Error::kContextCanceled;
  }
  WaitFor<server::ProposalWaiter> wait(call_.executor());
  wait.caller = call_.observed.CallerForProposal();
  wait.requester = call_.requester();
  wait.receipt = receipt;
  const bool observed = call_.observed.has_active_observer();
  const bool may_repeat = user_.revision != 0 || !call_.context.certificate_name().empty();
  RaftRequest proposal = observed || may_repeat ? std::make_unique<InternalRaftRequest>(*request)
                                                : std::exchange(request, nullptr);
  co_await wait.Until([&] { server_.Propose(std::move(proposal), call_.deadline(), &wait); });
  if (observed && wait.error == Error::kOk) {
    call_.observed.Notify(&RpcObserver::OnComposedWriteDone, *request, wait.response);
  }
  *response = std::move(wait.response);
  co_return wait.error;
}

// Signs the request as the leader signs the revocation of an expired lease.
Task<Error> WaiterQueue::ProposeAsRoot(RaftRequest request) {
  if (server_.auth().enabled()) {
    request->mutable_header()->set_username(std::string(server::kRootName));
    request->mutable_header()->set_auth_revision(server_.auth().revision());
  }
  WaitFor<server::ProposalWaiter> wait(call_.executor());
  wait.caller = call_.observed.CallerForProposal();
  wait.is_cleanup = true;
  co_await wait.Until([&] { server_.Propose(std::move(request), TimePoint::max(), &wait); });
  co_return wait.error;
}

Task<Error> WaiterQueue::EnsureLease(int64_t* lease) {
  if (*lease != 0) co_return Error::kOk;
  Error error = co_await Identify();
  if (error != Error::kOk) co_return error;
  if (authenticator_.enabled() && user_.revision == 0) co_return Error::kUserEmpty;
  const int64_t id = server_.NewLeaseId().value();
  auto request = std::make_unique<InternalRaftRequest>();
  request->mutable_lease_grant()->set_id(id);
  request->mutable_lease_grant()->set_ttl(kLeaseSeconds);
  server::ApplyResponse granted;
  error = co_await ProposeAsClient(std::move(request), &granted, nullptr);
  if (error == Error::kOk) *lease = granted_lease_ = id;
  co_return error;
}

Task<Error> WaiterQueue::RevokeUnusedLease() {
  const LeaseId lease(granted_lease_);
  if (granted_lease_ == 0 || !server_.lessor().Keys(lease).empty()) co_return Error::kOk;
  auto request = std::make_unique<InternalRaftRequest>();
  request->mutable_lease_revoke()->set_id(granted_lease_);
  const Error error = co_await ProposeAsRoot(std::move(request));
  co_return error == Error::kLeaseNotFound ? Error::kOk : error;
}

Task<Error> WaiterQueue::Txn(etcdserverpb::TxnRequest request, etcdserverpb::TxnResponse* response,
                             std::shared_ptr<server::TxnReceipt> receipt) {
  Error error = CheckTxn(request, kMaxWaiterTxnOps);
  if (error != Error::kOk) co_return error;
  auto proposal = std::make_unique<InternalRaftRequest>();
  *proposal->mutable_txn() = std::move(request);
  server::ApplyResponse applied;
  error = co_await ProposeAsClient(std::move(proposal), &applied, std::move(receipt));
  if (error != Error::kOk) co_return error;
  *response = std::get<etcdserverpb::TxnResponse>(std::move(applied));
  state_.services.interceptors->FillHeader(response->mutable_header());
  co_return Error::kOk;
}

Task<Error> WaiterQueue::CleanupTxn(etcdserverpb::TxnRequest request) {
  auto proposal = std::make_unique<InternalRaftRequest>();
  *proposal->mutable_txn() = std::move(request);
  return ProposeAsRoot(std::move(proposal));
}

Task<Error> WaiterQueue::Delete(std::string key, etcdserverpb::ResponseHeader* header) {
  auto proposal = std::make_unique<InternalRaftRequest>();
  proposal->mutable_delete_range()->set_key(std::move(key));
  Error error = CheckDeleteRange(proposal->delete_range());
  if (error != Error::kOk) co_return error;
  server::ApplyResponse applied;
  error = co_await ProposeAsClient(std::move(proposal), &applied, nullptr);
  if (error != Error::kOk) co_return error;
  *header = HeaderAt(std::get<etcdserverpb::DeleteRangeResponse>(applied).header().revision());
  co_return Error::kOk;
}

// ---- Reads --------------------------------------------------------------------------------------

// Same order as KvService::AdmitRead, but an RPC that is already waiting keeps its user, because
// its token may have expired since.
Task<Error> WaiterQueue::BeginLinearizableRead() {
  Error error = co_await WaitLinearizable(server_, call_.loop(), call_.deadline());
  if (error == Error::kOk) error = co_await Identify();
  if (error != Error::kOk || waiting_) co_return error;
  error = authenticator_.Authorize(call_.context, &user_, [this] { return MayReadContenders(); });
  if (error == Error::kOk) call_.observed.Notify(&RpcObserver::OnRead, prefix_, prefix_end_);
  co_return error;
}

Task<Error> WaiterQueue::ReadOnce(const RangeRequest& request, server::RangeResult* result) {
  const std::optional<Error> in_memory = server_.RangeInMemory(request, result);
  if (in_memory) co_return *in_memory;
  if (server_.RefusesDiskReads()) co_return Error::kDiskStalled;
  const auto enter_pool = request.range_end().empty() ? &EnterShortReadPool : &EnterReadPool;
  const Error entered = co_await enter_pool(server_);
  if (entered != Error::kOk) co_return entered;
  const Error error = server_.Range(request, result);
  co_await call_.loop().Switch();
  co_return error;
}

// An RPC that waits retries for as long as it lasts, and any other for the request timeout.
Task<Error> WaiterQueue::Read(RangeRequest request, FoundKey* found) {
  const TimePoint last_retry = SystemClock().Now() + server_.config().request_timeout();
  Backoff backoff;
  server::RangeResult result;
  for (;;) {
    if (call_.over()) co_return Error::kContextCanceled;
    const Error error = co_await ReadOnce(request, &result);
    if (error == Error::kOk) break;
    const bool retries = waiting_
                             ? IsTransient(error)
                             : error == Error::kTooManyRequests && SystemClock().Now() < last_retry;
    if (!retries) co_return error;
    co_await Sleep(call_.loop(), backoff.Next(kWaiterBackoff));
  }
  found->revision = result.revision.value();
  found->kv.reset();
  if (!result.kvs.empty()) {
    const std::string_view bytes = result.kvs.front().bytes.view();
    if (!ParseMessage(bytes, &found->kv.emplace())) co_return Error::kInternal;
  }
  co_return Error::kOk;
}

Task<Error> WaiterQueue::ReadKey(std::string key, FoundKey* found) {
  RangeRequest request;
  request.set_key(std::move(key));
  return Read(std::move(request), found);
}

Task<Error> WaiterQueue::ReadPredecessor(int64_t create_revision, FoundKey* found) {
  KeyedLock::Guard guard(state_.predecessor_scans, prefix_, call_.loop());
  co_await guard.Lock();
  RangeRequest request = FirstInOrder(RangeRequest::DESCEND);
  request.set_max_create_revision(create_revision - 1);
  co_return co_await Read(std::move(request), found);
}

Task<Error> WaiterQueue::ScanForLeader(FoundKey* found) {
  for (;;) {
    Error error = co_await Read(FirstInOrder(RangeRequest::ASCEND), found);
    if (error != Error::kOk || !found->kv) co_return error;
    const int64_t revision = found->revision;
    RangeRequest with_value;
    with_value.set_key(found->kv->key());
    with_value.set_revision(revision);
    error = co_await Read(std::move(with_value), found);
    found->revision = revision;
    if (error != Error::kCompacted) co_return error;
  }
}

Task<Error> WaiterQueue::ReadLeader(int64_t min_revision, FoundKey* found) {
  if (shared_leader_ == nullptr) shared_leader_ = state_.leaders.Get(prefix_);
  const auto is_fresh = [&] {
    return shared_leader_->revision >= std::max<int64_t>(min_revision, 1);
  };
  KeyedLock::Guard guard(state_.leader_scans, prefix_, call_.loop());
  if (!is_fresh()) co_await guard.Lock();
  if (!is_fresh()) {
    const Error error = co_await ScanForLeader(found);
    if (error == Error::kOk) *shared_leader_ = *found;
    co_return error;
  }
  *found = *shared_leader_;
  co_return Error::kOk;
}

}  // namespace kvorum::api

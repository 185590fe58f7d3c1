#include "api/services/snapshot_stream.h"

#include <algorithm>
#include <string>
#include <utility>

#include "api/rpc/await_server.h"
#include "api/wire/splice.h"
#include "base/go/human_bytes.h"
#include "base/log/log.h"
#include "mvcc/boltfile/export.h"
#include "server/auth/auth_store.h"

namespace kvorum::api {

using server::Error;

namespace {

Status CheckNamesFit(const server::AuthStore& auth) {
  for (const std::string& name : auth.Users()) {
    RETURN_IF_ERROR(mvcc::boltfile::CheckNameFits(mvcc::Bucket::kAuthUsers, name));
  }
  for (const std::string& name : auth.Roles()) {
    RETURN_IF_ERROR(mvcc::boltfile::CheckNameFits(mvcc::Bucket::kAuthRoles, name));
  }
  return absl::OkStatus();
}

}  // namespace

Duration SnapshotTimeout(uint64_t bytes) {
  constexpr double kBytesPerSecond = 100 << 20;  // Throughput of a 1 Gbit/s link.
  constexpr Duration kMin = std::chrono::seconds(30);
  const std::chrono::duration<double> transfer(static_cast<double>(bytes) / kBytesPerSecond);
  return std::max(kMin, std::chrono::duration_cast<Duration>(transfer));
}

Task<grpc::Status> SnapshotStream::Run() {
  if (const Status names = CheckNamesFit(server_.auth()); !names.ok()) {
    LOG_ERROR("cannot send a database snapshot to a client", {"error", names});
    co_return grpc::Status(grpc::StatusCode::FAILED_PRECONDITION,
                           StrCat("etcdserver: ", names.message()));
  }
  Error error = co_await OpenFile();
  // The client may have opened the stream long before it sent its request. This check follows the
  // export's revision, so the file contains nothing that was written after a revocation.
  const server::AuthInfo user = authenticator_.IdentifyNow(call_.context);
  if (error == Error::kOk) error = CheckUser(user);
  call_.on_users_changed = [this, &user] {
    if (const Error denied = CheckUser(user); denied != Error::kOk) call_.Stop(denied);
  };
  if (error == Error::kOk) error = co_await PlanFile();
  if (error == Error::kOk) error = co_await SendFile();
  call_.on_users_changed = nullptr;
  co_await CloseFile();
  co_return ToStatus(error);
}

Error SnapshotStream::CheckUser(const server::AuthInfo& user) const {
  if (!authenticator_.enabled()) return Error::kOk;
  if (authenticator_.HasNewPassword(call_.context, user)) return Error::kInvalidAuthToken;
  return server_.auth().MayAdminister(user);
}

// Runs on the read pool, because pinning the records takes the store's lock.
Task<Error> SnapshotStream::OpenFile() {
  const Error entered = co_await EnterReadPool(server_);
  if (entered != Error::kOk) co_return entered;
  file_ = server_.NewDatabaseExport();
  co_await loop_.Switch();
  co_return Error::kOk;
}

// Runs `work` on the low-priority pool and returns to the event loop. Fails with kTooManyRequests
// if the pool is full.
Task<Error> SnapshotStream::OnLowPriorityPool(std::function<Error()> work) {
  const Error entered = co_await EnterLowPriorityPool(server_);
  if (entered != Error::kOk) co_return entered;
  const Error error = work();
  co_await loop_.Switch();
  co_return error;
}

// The file's size is known only after all records have been scanned.
Task<Error> SnapshotStream::PlanFile() {
  bool planned = false;
  const std::function<Error()> plan = [&] { return file_->Plan(&planned); };
  while (!planned) {
    if (call_.over()) co_return Error::kContextCanceled;
    const Error error = co_await OnLowPriorityPool(plan);
    if (error != Error::kOk) co_return error;
  }
  total_bytes_ = file_->bytes();
  co_return Error::kOk;
}

Task<Error> SnapshotStream::SendFile() {
  const std::string size = HumanBytes(total_bytes_);
  began_ = SystemClock().Now();
  LOG_INFO("sending database snapshot to client", {"total-bytes", total_bytes_}, {"size", size},
           {"storage-version", file_->storage_version()});
  // This precedes the transfer, because a client can take the data and never finish the RPC.
  call_.observed.Notify(&RpcObserver::OnSnapshot, file_->revision());
  WarnWhileSlow();
  Error error = co_await SendBatches();
  if (error == Error::kOk) {
    LOG_INFO("sending database sha256 checksum to client", {"total-bytes", total_bytes_},
             {"checksum-size", Sha256::kSize});
    ByteBuffer message = Message(Slice(sum_.Finish()));
    const bool sent = co_await call_.Write(&message);
    if (!sent) error = Error::kContextCanceled;
  }
  transfer_over_ = true;
  stall_timer_.Cancel();
  co_await warner_over_.Wait();
  if (error != Error::kOk) co_return error;
  LOG_INFO("successfully sent database snapshot to client", {"total-bytes", total_bytes_},
           {"size", size}, {"took", SystemClock().Now() - began_},
           {"storage-version", file_->storage_version()});
  co_return error;
}

// Generates the next batch while the client receives the current one.
Task<Error> SnapshotStream::SendBatches() {
  StartBatch();
  for (;;) {
    co_await batch_ready_->Wait();
    Batch batch = std::exchange(batch_, Batch());
    if (batch.error != Error::kOk) co_return batch.error;
    if (!batch.last) StartBatch();
    bool sent = true;
    for (size_t i = 0; sent && i < batch.messages.size(); ++i) {
      sent = co_await call_.Write(&batch.messages[i]);
    }
    if (!sent && !batch.last) co_await batch_ready_->Wait();
    if (!sent) co_return Error::kContextCanceled;
    if (batch.last) co_return Error::kOk;
  }
}

// REQUIRES: no batch is being generated. The caller must await batch_ready_ before it uses or
// destroys this object.
Detached SnapshotStream::StartBatch() {
  const EventLoop::Hold hold(&loop_);
  batch_ready_.emplace();
  const std::function<Error()> fill = [this] { return FillBatch(); };
  batch_.error = co_await OnLowPriorityPool(fill);
  batch_ready_->Set();  // May destroy *this.
}

Error SnapshotStream::FillBatch() {
  const auto bytes = std::make_shared<std::string>();
  const Error error = file_->Read(kSnapshotBatchBytes, bytes.get());
  if (error != Error::kOk) return error;
  // The export must yield exactly the size that it announced.
  if (bytes->empty() || bytes->size() > total_bytes_ - read_bytes_) return Error::kInternal;
  sum_.Update(*bytes);
  for (size_t at = 0; at < bytes->size(); at += kSnapshotChunkBytes) {
    Slice chunk(std::string_view(*bytes).substr(at, kSnapshotChunkBytes), bytes);
    read_bytes_ += chunk.size();
    batch_.messages.push_back(Message(std::move(chunk)));
  }
  batch_.last = read_bytes_ == total_bytes_;
  return Error::kOk;
}

ByteBuffer SnapshotStream::Message(Slice blob) const {
  return EncodeSnapshotResponse(total_bytes_ - read_bytes_, std::move(blob),
                                file_->storage_version());
}

// Warns because a slow client pins the old state on disk.
Detached SnapshotStream::WarnWhileSlow() {
  const EventLoop::Hold hold(&loop_);
  const Duration timeout = SnapshotTimeout(total_bytes_);
  while (!transfer_over_) {
    const bool passed = co_await TimerAwaiter(&stall_timer_, &loop_, SystemClock().Now() + timeout);
    if (!passed || transfer_over_) break;
    LOG_WARN("snapshotting taking too long to transfer", {"taking", SystemClock().Now() - began_},
             {"bytes", total_bytes_}, {"size", HumanBytes(total_bytes_)});
  }
  warner_over_.Set();  // May destroy *this.
}

// Runs on the read pool, because unpinning the records may delete files under RocksDB's locks.
Task<void> SnapshotStream::CloseFile() {
  if (file_ == nullptr) co_return;
  const Error entered = co_await EnterReadPool(server_);
  file_.reset();  // Runs on this thread if the pool is full.
  if (entered == Error::kOk) co_await loop_.Switch();
}

}  // namespace kvorum::api

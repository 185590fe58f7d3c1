#include "server/takeover/etcd_database_writer.h"

#include <algorithm>
#include <utility>

#include "base/files/missing_space.h"
#include "base/log/log.h"
#include "base/random.h"
#include "mvcc/boltfile/update.h"
#include "server/takeover/etcd_files.h"

namespace kvorum::server {
namespace {

// A database that only grows is rewritten each time that it triples, so each byte is written 2.5
// times on average.
constexpr uint64_t kGrowthFactor = 3;
constexpr uint64_t kMinReserveBytes = 1 << 20;

// Returns a random, even transaction ID that is small enough for later commits to keep raising it.
// The ID tells this file from any other, even from one at the same applied index.
uint64_t NewTransactionNumber() { return NewSystemRandom()->Next() >> 3 << 1; }

// Both kvorum and etcd remove a file with this temporary name at startup.
std::string PartPath(const DataPaths& paths) { return paths.etcd_database() + ".tmp.kvorum"; }

}  // namespace

EtcdDatabaseWriter::EtcdDatabaseWriter(Env& env, DataPaths paths, const mvcc::Store& store,
                                       Reserve reserve)
    : env_(env), paths_(std::move(paths)), store_(store), reserve_(reserve) {}

EtcdDatabaseWriter::EtcdDatabaseWriter(Env& env, DataPaths paths, mvcc::Store& store,
                                       const WrittenDatabase& base, uint64_t bytes_max)
    : env_(env),
      paths_(std::move(paths)),
      store_(store),
      result_(base),
      backend_(&store.backend()),
      bytes_max_(bytes_max) {}

EtcdDatabaseWriter::~EtcdDatabaseWriter() {
  if (file_ == nullptr || appends()) return;
  file_.reset();
  (void)env_.RemoveFile(PartPath(paths_));
}

StatusOr<bool> EtcdDatabaseWriter::Step() { return appends() ? StepAppend() : StepRewrite(); }

StatusOr<bool> EtcdDatabaseWriter::StepRewrite() {
  if (!database_) {
    database_.emplace(store_.NewTwoPassIterator());
    result_.txid = NewTransactionNumber();
    database_->set_txid(result_.txid);
  }
  if (file_ == nullptr) {
    ASSIGN_OR_RETURN(const bool planned, database_->Plan());
    result_.revision = database_->revision();
    if (!planned) return false;
    index_ = database_->position().index;
    // No entry has been applied. etcd creates an empty bbolt file by itself.
    if (index_ == Index(0)) return true;
    result_.bytes = database_->bytes();
    RETURN_IF_ERROR(CheckFreeSpace(env_, paths_.snap, result_.bytes + kLeftBytes));
    ASSIGN_OR_RETURN(file_, env_.Open(PartPath(paths_), OpenMode::kTruncate));
    return false;
  }
  ASSIGN_OR_RETURN(const bool written, database_->WriteNext(*file_));
  if (!written) return false;
  RETURN_IF_ERROR(FinishRewrite());
  return true;
}

Status EtcdDatabaseWriter::FinishRewrite() {
  if (reserve_ == Reserve::kYes) {
    // This fails on a file system that has neither holes nor the space. The next refresh is then
    // another rewrite.
    file_->Truncate(result_.bytes * kGrowthFactor + kMinReserveBytes).IgnoreError();
  }
  RETURN_IF_ERROR(file_->Sync());
  RETURN_IF_ERROR(file_->Close());
  RETURN_IF_ERROR(PublishEtcdDatabase(env_, paths_, PartPath(paths_), result_.txid));
  file_.reset();
  LOG_INFO("wrote the state to etcd's bbolt file", {"path", paths_.etcd_database()},
           {"applied-index", index_.value()}, {"bytes", result_.bytes});
  return absl::OkStatus();
}

Status EtcdDatabaseWriter::BeginAppend() {
  ASSIGN_OR_RETURN(file_, env_.Open(paths_.etcd_database(), OpenMode::kReadWrite));
  ASSIGN_OR_RETURN(const uint64_t size, file_->Size());
  ASSIGN_OR_RETURN(auto reader, mvcc::boltfile::Reader::Open(*file_));
  if (reader.meta().txid != result_.txid) return absl::AbortedError("the file has changed");
  update_ = std::make_unique<mvcc::boltfile::DatabaseUpdate>(
      *file_, std::move(reader), backend_->NewFullIterator(), result_.revision,
      std::min(size, bytes_max_));
  return absl::OkStatus();
}

StatusOr<bool> EtcdDatabaseWriter::StepAppend() {
  if (index_ == Index(0)) {
    RETURN_IF_ERROR(CheckFreeSpace(env_, paths_.snap, kLeftBytes));
    if (update_ == nullptr) RETURN_IF_ERROR(BeginAppend());
    ASSIGN_OR_RETURN(const bool written, update_->Step());
    if (!written) return false;
    index_ = update_->index();
    if (index_ == Index(0)) return absl::DataLossError("the backend has no consistent index");
    return false;
  }
  RETURN_IF_ERROR(file_->SyncData());
  ASSIGN_OR_RETURN(result_.txid, CommitEtcdDatabase(env_, paths_, *file_, update_->meta()));
  result_.revision = update_->revision();
  result_.bytes = update_->meta().pages * mvcc::boltfile::kPageBytes;
  return true;
}

}  // namespace kvorum::server

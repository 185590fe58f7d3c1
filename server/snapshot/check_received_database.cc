#include "server/snapshot/check_received_database.h"

#include <memory>
#include <string_view>

#include "base/strings.h"
#include "mvcc/backend/backend.h"
#include "mvcc/backend/corruption.h"
#include "mvcc/boltfile/import.h"
#include "mvcc/store/store.h"
#include "proto/auth.pb.h"
#include "proto/rpc.pb.h"
#include "raft/types.h"
#include "server/lease/lease.h"
#include "server/lenient_protobuf.h"
#include "server/membership/membership.h"
#include "server/takeover/bolt_backend.h"

namespace kvorum::server {
namespace {

template <typename Message>
bool ParsesAs(std::string_view bytes) {
  Message message;
  return ParseLeniently(bytes, &message);
}

// Mirrors what AlarmStore, AuthStore and Lessor require when they load a backend.
bool IsDecodableRecord(const mvcc::Iterator& record) {
  switch (record.bucket()) {
    case mvcc::Bucket::kAlarm:
      return etcdserverpb::AlarmMember().ParseFromString(std::string(record.key()));
    case mvcc::Bucket::kAuth:
      return record.key() != mvcc::kAuthRevisionKey || record.value().size() == sizeof(uint64_t);
    case mvcc::Bucket::kAuthRoles:
      return ParsesAs<authpb::Role>(record.value());
    case mvcc::Bucket::kAuthUsers:
      return ParsesAs<authpb::User>(record.value());
    case mvcc::Bucket::kLease:
      return DecodeLease(record.value()).has_value();
    default:
      return true;
  }
}

Status CheckBucketRecords(mvcc::Iterator& record, Membership* members) {
  for (; record.Valid(); record.Next()) {
    RETURN_IF_ERROR(members->LoadRow(record));
    if (!IsDecodableRecord(record)) {
      return absl::DataLossError(
          StrCat("bucket ", BucketName(record.bucket()), " has a damaged record"));
    }
  }
  return record.status();
}

Status CheckReceivedPosition(const mvcc::CommitPosition& position, Index index) {
  if (position.index != index) {
    return absl::DataLossError(StrCat("the received database is at index ", position.index.value(),
                                      ", but its Raft snapshot is at index ", index.value()));
  }
  return position.conf_state ? ParseConfStateJson(*position.conf_state).status() : absl::OkStatus();
}

Status CheckStateRecords(mvcc::Backend& backend) {
  Membership members(raft::kNone);
  for (const mvcc::Bucket bucket : mvcc::kEtcdBuckets) {
    if (bucket == mvcc::Bucket::kKey) continue;
    const auto records = backend.NewIterator(bucket, {}, {}, mvcc::Reading::kScan);
    RETURN_IF_ERROR(CheckBucketRecords(*records, &members));
  }
  return absl::OkStatus();
}

}  // namespace

Status CheckReceivedDatabase(Env& env, const std::string& path, Index index) {
  ASSIGN_OR_RETURN(const mvcc::CommitPosition position, mvcc::boltfile::CheckDatabase(env, path));
  RETURN_IF_ERROR(CheckReceivedPosition(position, index));
  ASSIGN_OR_RETURN(const std::unique_ptr<mvcc::Backend> database, OpenBoltBackend(env, path));
  RETURN_IF_ERROR(CheckStateRecords(*database), path);
  return absl::OkStatus();
}

Status CheckReceivedBackend(std::unique_ptr<mvcc::Backend> backend,
                            const raft::SnapshotMetadata& snapshot) {
  const mvcc::ScopedCorruptionHandlerBypass bypass;
  RETURN_IF_ERROR(CheckStateRecords(*backend));
  ASSIGN_OR_RETURN(const mvcc::CommitPosition position, mvcc::Store::Verify(*backend));
  RETURN_IF_ERROR(CheckReceivedPosition(position, snapshot.index));
  if (position.term == snapshot.term) return absl::OkStatus();
  return absl::DataLossError("the received database and its Raft snapshot have different terms");
}

}  // namespace kvorum::server

// Fuzzes the `.snap` file reader, with the input as a whole file and as the payload of a file with
// a valid checksum.
#include "base/check.h"
#include "base/crc32c.h"
#include "proto/snap.pb.h"
#include "tests/fuzz/target.h"
#include "wal/snap/snapshotter.h"

namespace kvorum::wal::snap::snap_fuzz {
namespace {

void Read(std::string_view file) {
  const StatusOr<raftpb::Snapshot> snapshot = DecodeSnapFile(file);
  if (!snapshot.ok()) {
    CHECK(absl::IsDataLoss(snapshot.status())) << snapshot.status();
    return;
  }
  const StatusOr<raftpb::Snapshot> again = DecodeSnapFile(EncodeSnapFile(*snapshot));
  CHECK_OK(again.status());
  CHECK_EQ(again->SerializeAsString(), snapshot->SerializeAsString());
}

}  // namespace

KVORUM_FUZZ(snap, bytes) {
  Read(bytes);
  snappb::snapshot file;
  file.set_data(bytes.data(), bytes.size());
  file.set_crc(Crc32c(0, bytes));
  Read(file.SerializeAsString());
}

}  // namespace kvorum::wal::snap::snap_fuzz

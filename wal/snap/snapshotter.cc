#include "wal/snap/snapshotter.h"

#include <absl/strings/str_format.h>

#include "base/crc32c.h"
#include "base/log/log.h"
#include "base/metrics/metrics.h"
#include "base/serialize.h"
#include "proto/snap.pb.h"

namespace kvorum::wal::snap {
namespace {

constexpr std::string_view kSnapSuffix = ".snap";
constexpr uint32_t kSnapPermissions = 0666;  // Before the umask is applied.

metrics::Histogram& AddSeconds(std::string_view name, std::string_view help) {
  return metrics::Default().AddHistogram(name, help, metrics::ExponentialBounds(.001, 2, 14));
}

metrics::Histogram& marshal_seconds =
    AddSeconds("etcd_debugging_snap_save_marshalling_duration_seconds",
               "The marshalling cost distributions of save called by snapshot.");
metrics::Histogram& save_seconds =
    AddSeconds("etcd_debugging_snap_save_total_duration_seconds",
               "The total latency distributions of save called by snapshot.");
// Covers writing, syncing and renaming the file.
metrics::Histogram& fsync_seconds = AddSeconds(
    "etcd_snap_fsync_duration_seconds", "The latency distributions of fsync called by snap.");

TimePoint Now() { return std::chrono::steady_clock::now(); }

}  // namespace

Snapshotter::Snapshotter(Env& env, std::string dir) : env_(env), dir_(std::move(dir)) {}

Status Snapshotter::SaveSnap(const raftpb::Snapshot& snapshot) {
  const raftpb::SnapshotMetadata& metadata = snapshot.metadata();
  if (metadata.index() == 0) return absl::OkStatus();
  const std::string name = SnapName(Term(metadata.term()), Index(metadata.index()));
  const std::string path = JoinPath(dir_, name);
  // The suffix keeps the purge from counting the file, and the prefix makes startup delete it.
  const std::string tmp_path = JoinPath(dir_, "tmp." + name + ".part");
  const TimePoint begin = Now();
  const std::string bytes = EncodeSnapFile(snapshot);
  const TimePoint encoded = Now();
  Status status = env_.WriteFile(tmp_path, bytes, kSnapPermissions);
  if (status.ok()) status = env_.Rename(tmp_path, path);
  if (status.ok()) {
    status = env_.SyncDir(dir_);
    marshal_seconds.Observe(encoded - begin);
    fsync_seconds.Observe(Now() - encoded);
    save_seconds.Observe(Now() - begin);
    return status;
  }
  LOG_WARN("failed to write a snap file", {"path", path}, {"error", status});
  env_.RemoveFile(tmp_path).IgnoreError();
  return status;
}

std::string SnapName(Term term, Index index) {
  return absl::StrFormat("%016x-%016x%s", term.value(), index.value(), kSnapSuffix);
}

StatusOr<raftpb::Snapshot> ReadSnapFile(Env& env, const std::string& path) {
  auto bytes = env.ReadFile(path);
  if (!bytes.ok()) return bytes.status();
  auto snapshot = DecodeSnapFile(*bytes);
  if (!snapshot.ok()) {
    LOG_WARN("failed to read a snap file", {"path", path}, {"error", snapshot.status()});
  }
  return snapshot;
}

std::string EncodeSnapFile(const raftpb::Snapshot& snapshot) {
  snappb::snapshot file;
  file.set_data(SerializeBounded(snapshot));
  file.set_crc(Crc32c(0, file.data()));
  return SerializeBounded(file);
}

StatusOr<raftpb::Snapshot> DecodeSnapFile(std::string_view bytes) {
  if (bytes.empty()) return absl::DataLossError("snap: empty snapshot");
  const auto unparsable = [] {
    return absl::DataLossError("proto: cannot parse invalid wire-format data");
  };
  snappb::snapshot file;
  if (!ParseMessage(bytes, &file)) return unparsable();
  if (file.data().empty() || file.crc() == 0) return absl::DataLossError("snap: empty snapshot");
  if (Crc32c(0, file.data()) != file.crc()) return absl::DataLossError("snap: crc mismatch");
  raftpb::Snapshot snapshot;
  if (!snapshot.ParseFromString(file.data())) return unparsable();
  return snapshot;
}

}  // namespace kvorum::wal::snap

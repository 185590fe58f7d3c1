#include "mvcc/backend/directory/checkpoint_dir.h"

#include <optional>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/files/copy_file.h"
#include "base/go/go_quote.h"
#include "base/strings.h"
#include "base/varint.h"
#include "mvcc/backend/backend_factory.h"
#include "mvcc/backend/corruption.h"
#include "mvcc/backend/directory/verify_sst.h"
#include "mvcc/backend/files/manifest_format.h"

namespace kvorum::mvcc {
namespace {

constexpr size_t kMaxFileNumberDigits = 19;
constexpr size_t kMaxCheckpointNameBytes = 64;
// RocksDB reads these two files into memory. A MANIFEST needs about 150 bytes per SST file.
constexpr uint64_t kMaxCheckpointManifestBytes = 32 << 20;
constexpr uint64_t kMaxCheckpointTableBytes = uint64_t{1} << 40;

// An SST file ends with the type of its checksums, the offsets and sizes of two blocks as varints,
// padding, and then the format version (5) and a magic number.
constexpr size_t kSstFooterBytes = 53;
constexpr std::string_view kSstFooterEnd{"\x05\x00\x00\x00\xf7\xcf\xf4\x85\xb7\x41\xe2\x88", 12};
constexpr char kSstCrc32c = 1;
constexpr char kSstXxh3 = 4;

bool IsNumberedFile(std::string_view name, std::string_view prefix, std::string_view suffix) {
  if (!name.starts_with(prefix) || !name.ends_with(suffix)) return false;
  name.remove_prefix(prefix.size());
  name.remove_suffix(suffix.size());
  return !name.empty() && name.size() <= kMaxFileNumberDigits &&
         name.find_first_not_of("0123456789") == std::string_view::npos;
}

// Returns 0 for a name that no checkpoint has.
uint64_t MaxCheckpointFileBytes(std::string_view name) {
  if (IsImmutableCheckpointFile(name)) return kMaxCheckpointTableBytes;
  if (IsNumberedFile(name, "MANIFEST-", "")) return kMaxCheckpointManifestBytes;
  return name == "CURRENT" ? kMaxCheckpointNameBytes : 0;
}

bool IsPlausibleSstFooter(std::string_view footer, uint64_t file_bytes) {
  if (!footer.ends_with(kSstFooterEnd)) return false;
  if (footer[0] != kSstCrc32c && footer[0] != kSstXxh3) return false;
  footer.remove_prefix(1);
  for (int block = 0; block < 2; ++block) {
    uint64_t offset = 0;
    uint64_t bytes = 0;
    if (!ReadVarint(&footer, &offset) || !ReadVarint(&footer, &bytes)) return false;
    if (offset > file_bytes || bytes > file_bytes - offset) return false;
  }
  return true;
}

// No checksum covers the footer. A flipped bit there could disable the other checksums, or make
// RocksDB allocate any amount of memory.
Status VerifySstFooter(Env& env, const std::string& path) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, env.Open(path, OpenMode::kRead));
  ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  std::string footer(kSstFooterBytes, '\0');
  if (size >= footer.size()) RETURN_IF_ERROR(file->ReadAt(size - footer.size(), footer).status());
  if (IsPlausibleSstFooter(footer, size)) return absl::OkStatus();
  return absl::DataLossError(StrCat(path, " has a damaged footer or an unknown format"));
}

Status ExpectLocalId(Backend& backend, std::string_view key, uint64_t expected) {
  ASSIGN_OR_RETURN(const std::optional<std::string> row, backend.Get(Bucket::kLocal, key));
  if (row == BigEndian64(expected)) return absl::OkStatus();
  return absl::FailedPreconditionError(StrCat("the checkpoint has another ", key));
}

}  // namespace

Status CheckCheckpointFile(std::string_view name, uint64_t bytes) {
  if (bytes > 0 && bytes <= MaxCheckpointFileBytes(name)) return absl::OkStatus();
  return absl::InvalidArgumentError(StrCat(
      "a checkpoint cannot have a file ",
      GoQuote(std::string(name.substr(0, kMaxCheckpointNameBytes))), " of ", bytes, " bytes"));
}

bool IsImmutableCheckpointFile(std::string_view name) { return IsNumberedFile(name, "", ".sst"); }

Status VerifyCheckpointFile(Env& env, const std::string& dir, const std::string& name) {
  // Another storage engine verifies its files when it opens them.
  if (dynamic_cast<BackendFactory*>(&env) != nullptr) return absl::OkStatus();
  const std::string path = JoinPath(dir, name);
  if (IsImmutableCheckpointFile(name)) {
    const ScopedCorruptionHandlerBypass bypass;
    RETURN_IF_ERROR(VerifySstFooter(env, path));
    return VerifySstFile(env, path);
  }
  ASSIGN_OR_RETURN(const std::string bytes, env.ReadFile(path));
  if (name != "CURRENT") return WithContext(ParseManifest(bytes).status(), path);
  if (IsNumberedFile(bytes, "MANIFEST-", "\n")) return absl::OkStatus();
  return absl::DataLossError(StrCat(path, " does not name a MANIFEST"));
}

StatusOr<std::unique_ptr<Backend>> AdoptCheckpoint(Env& env, const std::string& dir,
                                                   const StoreIdentity& identity) {
  const ScopedCorruptionHandlerBypass bypass;
  ASSIGN_OR_RETURN(std::unique_ptr<Backend> backend,
                   OpenBackend({.env = &env, .directory = dir, .background_compactions = false}));
  RETURN_IF_ERROR(ExpectLocalId(*backend, kClusterIdKey, identity.cluster.value()));
  ASSIGN_OR_RETURN(const std::optional<std::string> row,
                   backend->Get(Bucket::kLocal, kCountersKey));
  std::optional<Counters> counters = Counters::Parse(row.value_or(""));
  if (!counters) return absl::DataLossError("the checkpoint has no counters record");
  // The high-water mark starts anew, as in a backend that is built from a bbolt file.
  counters->size_bytes = counters->size_in_use_bytes;
  backend->batch().Put(Bucket::kLocal, kMemberIdKey, BigEndian64(identity.member.value()));
  RETURN_IF_ERROR(backend->Commit({}, *counters));
  RETURN_IF_ERROR(backend->Flush());
  return backend;
}

StatusOr<std::unique_ptr<Backend>> InspectCheckpoint(Env& env, const std::string& dir,
                                                     const StoreIdentity& identity) {
  const ScopedCorruptionHandlerBypass bypass;
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env.List(dir));
  for (const std::string& name : names) {
    if (MaxCheckpointFileBytes(name) > 0) RETURN_IF_ERROR(VerifyCheckpointFile(env, dir, name));
  }
  ASSIGN_OR_RETURN(std::unique_ptr<Backend> backend,
                   OpenBackend({.env = &env, .directory = dir, .read_only = true}));
  RETURN_IF_ERROR(ExpectLocalId(*backend, kClusterIdKey, identity.cluster.value()));
  RETURN_IF_ERROR(ExpectLocalId(*backend, kMemberIdKey, identity.member.value()));
  return backend;
}

Status CloneCheckpoint(Env& env, const std::string& from, const std::string& to) {
  RETURN_IF_ERROR(env.CreateDirs(to));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env.List(from));
  for (const std::string& name : names) {
    if (MaxCheckpointFileBytes(name) == 0) continue;  // RocksDB recreates its other files.
    const std::string source = JoinPath(from, name);
    const std::string target = JoinPath(to, name);
    RETURN_IF_ERROR(IsImmutableCheckpointFile(name) ? LinkOrCopyFile(env, source, target)
                                                    : CopyWholeFile(env, source, target));
  }
  return env.SyncDir(to);
}

}  // namespace kvorum::mvcc

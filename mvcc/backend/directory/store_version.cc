#include "mvcc/backend/directory/store_version.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_format.h>
#include <rocksdb/sst_file_reader.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "base/strings.h"
#include "mvcc/backend/files/closable_env.h"
#include "mvcc/backend/files/manifest_format.h"
#include "mvcc/backend/files/torn_manifest.h"
#include "mvcc/backend/rocksdb_options.h"
#include "mvcc/backend/schema.h"
#include "mvcc/backend/status_convert.h"

namespace kvorum::mvcc {

namespace {

// Maps the numbers of SST files to their sizes.
using SstSizes = std::map<uint64_t, uint64_t>;

struct StoreListing {
  std::string dir;
  SstSizes sst_sizes;
  std::map<uint64_t, std::string, std::greater<>> manifests;  // The names, newest first.

  std::string SstPath(uint64_t number) const {
    return JoinPath(dir, absl::StrFormat("%06d.sst", number));
  }
  bool Has(const ManifestEdit::SstFile& file) const {
    const auto found = sst_sizes.find(file.number);
    return found != sst_sizes.end() && found->second == file.bytes;
  }
};

struct DecodedManifest {
  std::string bytes;
  std::vector<ManifestEdit> edits;
};

std::optional<uint64_t> FileNumberOf(std::string_view name, std::string_view prefix,
                                     std::string_view suffix) {
  if (!name.starts_with(prefix) || !name.ends_with(suffix)) return std::nullopt;
  name.remove_prefix(prefix.size());
  name.remove_suffix(suffix.size());
  uint64_t number = 0;
  if (name.find_first_not_of("0123456789") != std::string_view::npos ||
      !absl::SimpleAtoi(ToAbsl(name), &number)) {
    return std::nullopt;
  }
  return number;
}

StatusOr<StoreListing> ListStoreFiles(Env& env, const std::string& dir) {
  StoreListing listing;
  listing.dir = dir;
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env.List(dir));
  for (const std::string& name : names) {
    if (const auto manifest = FileNumberOf(name, "MANIFEST-", "")) {
      listing.manifests[*manifest] = name;
    } else if (const auto sst = FileNumberOf(name, "", ".sst")) {
      ASSIGN_OR_RETURN(const FileInfo info, env.Stat(JoinPath(dir, name)));
      listing.sst_sizes[*sst] = info.size;
    }
  }
  return listing;
}

// Returns nullopt if the file is corrupt.
StatusOr<std::optional<DecodedManifest>> DecodeManifestFile(Env& env, const std::string& path) {
  ASSIGN_OR_RETURN(std::string bytes, env.ReadFile(path));
  bytes.resize(FindTornManifestRecord(bytes).value_or(bytes.size()));
  StatusOr<std::vector<ManifestEdit>> edits = ParseManifest(bytes);
  if (!edits.ok()) return std::nullopt;
  return DecodedManifest{.bytes = std::move(bytes), .edits = *std::move(edits)};
}

// Returns the SST files of the version after the first `count` edits.
SstSizes SstFilesAfter(const std::vector<ManifestEdit>& edits, size_t count) {
  SstSizes files;
  for (size_t i = 0; i < count; ++i) {
    for (const uint64_t number : edits[i].deleted) files.erase(number);
    for (const ManifestEdit::SstFile& file : edits[i].added) files[file.number] = file.bytes;
  }
  return files;
}

// Returns the smallest number of edits that RocksDB can open, which may exceed their number.
size_t FewestUsableEdits(const std::vector<ManifestEdit>& edits) {
  const auto first = std::ranges::find(edits, true, &ManifestEdit::sets_next_file_number);
  return static_cast<size_t>(first - edits.begin()) + 1;
}

IncompleteStore LackOf(const std::string& path, std::string_view condition) {
  return {.file = path, .cause = StrCat(path, " ", condition), .newest_complete = std::nullopt};
}

// A MANIFEST that has lost the record of a compaction lists the deleted inputs, but not the output.
IncompleteStore LackOfSst(const StoreListing& listing, const std::string& manifest_path,
                          const SstSizes& needed, uint64_t missing) {
  IncompleteStore store = LackOf(listing.SstPath(missing), "is missing");
  for (const auto& [number, bytes] : listing.sst_sizes) {
    if (number < missing || needed.contains(number)) continue;
    store.cause += StrCat(", or ", manifest_path, " is cut short, since it does not list ",
                          listing.SstPath(number));
    break;
  }
  return store;
}

// Returns the first file that the current version needs and that is missing or cut short.
StatusOr<std::optional<IncompleteStore>> FindLackingFile(Env& env, const StoreListing& listing) {
  const std::string current_path = JoinPath(listing.dir, "CURRENT");
  const StatusOr<std::string> current = env.ReadFile(current_path);
  if (absl::IsNotFound(current.status())) {
    // A directory without either file may be the mount point of a volume that is not mounted.
    if (listing.manifests.empty()) return std::nullopt;
    return LackOf(current_path, "is missing");
  }
  RETURN_IF_ERROR(current.status());
  const std::optional<uint64_t> number = FileNumberOf(*current, "MANIFEST-", "\n");
  if (!number) return std::nullopt;
  const std::string path = JoinPath(listing.dir, current->substr(0, current->size() - 1));
  ASSIGN_OR_RETURN(const bool exists, env.CheckExists(path));
  if (!exists) return LackOf(path, StrCat("is missing, although ", current_path, " names it"));
  ASSIGN_OR_RETURN(const auto manifest, DecodeManifestFile(env, path));
  if (!manifest) return std::nullopt;
  const std::vector<ManifestEdit>& edits = manifest->edits;
  const SstSizes needed = SstFilesAfter(edits, edits.size());
  // Every store has flushed its identity.
  if (needed.empty() || edits.size() < FewestUsableEdits(edits)) {
    return LackOf(path, "is cut short");
  }
  for (const auto& [sst, bytes] : needed) {
    const auto found = listing.sst_sizes.find(sst);
    if (found == listing.sst_sizes.end()) return LackOfSst(listing, path, needed, sst);
    if (found->second < bytes) return LackOf(listing.SstPath(sst), "is cut short");
  }
  return std::nullopt;
}

std::optional<StoreVersion> NewestCompleteVersion(const StoreListing& listing,
                                                  const std::string& name,
                                                  const DecodedManifest& manifest, bool imported) {
  const std::vector<ManifestEdit>& edits = manifest.edits;
  const size_t fewest = FewestUsableEdits(edits);
  if (edits.size() < fewest) return std::nullopt;
  // An import ends by reopening the store, which starts a MANIFEST that has SST files at once.
  if (imported && SstFilesAfter(edits, fewest).empty()) return std::nullopt;
  std::set<uint64_t> lacking;
  size_t count = 0;
  for (size_t i = 0; i < edits.size(); ++i) {
    for (const uint64_t number : edits[i].deleted) lacking.erase(number);
    for (const ManifestEdit::SstFile& file : edits[i].added) {
      if (!listing.Has(file)) lacking.insert(file.number);
    }
    if (lacking.empty()) count = i + 1;
  }
  const SstSizes files = SstFilesAfter(edits, count);
  if (count < fewest || files.empty()) return std::nullopt;
  StoreVersion version{.manifest_name = name,
                       .manifest = manifest.bytes.substr(0, edits[count - 1].end_offset),
                       .sst_files = {}};
  for (const auto& file : files) version.sst_files.push_back(listing.SstPath(file.first));
  return version;
}

StatusOr<Index> AppliedIndexInSstFile(const rocksdb::Options& options, const std::string& path) {
  rocksdb::SstFileReader reader(options);
  RETURN_IF_ERROR(FromRocksDb(reader.Open(path)));
  const std::unique_ptr<rocksdb::Iterator> row(reader.NewIterator({}));
  const std::string key = BackendKey(Bucket::kMeta, kConsistentIndexKey);
  row->Seek(key);
  const bool found = row->Valid() && row->key() == key && row->value().size() == sizeof(uint64_t);
  RETURN_IF_ERROR(FromRocksDb(row->status()));
  return Index(found ? ReadBigEndian64(row->value().ToString()) : 0);
}

}  // namespace

StatusOr<std::optional<IncompleteStore>> InspectIncompleteStore(Env& env, const std::string& dir,
                                                                bool imported) {
  ASSIGN_OR_RETURN(const bool exists, env.CheckExists(dir));
  if (!exists) return std::nullopt;
  ASSIGN_OR_RETURN(const StoreListing listing, ListStoreFiles(env, dir));
  ASSIGN_OR_RETURN(std::optional<IncompleteStore> store, FindLackingFile(env, listing));
  if (!store) return std::nullopt;
  for (const auto& [number, name] : listing.manifests) {
    ASSIGN_OR_RETURN(const auto manifest, DecodeManifestFile(env, JoinPath(dir, name)));
    if (manifest)
      store->newest_complete = NewestCompleteVersion(listing, name, *manifest, imported);
    if (store->newest_complete) break;
  }
  return store;
}

StatusOr<Index> HighestIndexInSstFiles(Env& env, const std::string& dir) {
  ASSIGN_OR_RETURN(const StoreListing listing, ListStoreFiles(env, dir));
  const std::unique_ptr<ClosableEnv> rocksdb_env = ClosableEnv::New(env);
  const rocksdb::Options options = MakeRocksDbOptions({}, rocksdb_env.get());
  Index highest(0);
  for (const auto& file : listing.sst_sizes) {
    const StatusOr<Index> index = AppliedIndexInSstFile(options, listing.SstPath(file.first));
    if (absl::IsDataLoss(index.status())) continue;
    RETURN_IF_ERROR(index.status());
    highest = std::max(highest, *index);
  }
  return highest;
}

}  // namespace kvorum::mvcc

#include "features/backup/open_target.h"

#include <string>
#include <utility>

#include "base/files/env.h"
#include "base/go/go_quote.h"
#include "base/strings.h"
#include "features/backup/format/names.h"
#include "features/backup/store/gated_store.h"
#include "net/tls/files/files.h"

namespace kvorum::backup {
namespace {

StatusOr<KeyRing> LoadBackupKeys(const std::string& path) {
  if (!tls::IsPipe(path)) return KeyRing::Load(PosixEnv(), path);
  ASSIGN_OR_RETURN(const std::string text, tls::ReadWholeFile(path));
  return KeyRing::Parse(text);
}

}  // namespace

StatusOr<std::unique_ptr<Target>> OpenBackupTarget(const Options& options,
                                                   const StoreAccess& access) {
  if (options.url.empty()) return nullptr;
  const std::string& timeline = options.bootstrap.timeline;
  if (!timeline.empty() && timeline != Options::Bootstrap::kLatestTimeline &&
      !TimelineStart(timeline)) {
    return absl::InvalidArgumentError(
        StrCat("--backup-restore-timeline: ", GoQuote(timeline),
               " is neither 'latest' nor a name from `kvorumutl backup list`"));
  }
  auto target = std::make_unique<Target>();
  target->schedule = options.schedule;
  target->retired_keys = options.retired_keys;
  const auto points = RestorePointPolicy::Parse(options.restore_points);
  RETURN_IF_ERROR(points.status(), "--backup-restore-points");
  target->restore_points = *points;
  auto store = OpenObjectStore(options.url, access);
  RETURN_IF_ERROR(store.status(), "--backup-url");
  target->store = *std::move(store);
  if (options.key_file.empty()) return target;
  if (!tls::IsPipe(options.key_file)) {
    target->reload_keys = [path = options.key_file] { return KeyRing::Load(PosixEnv(), path); };
  }
  const auto load_keys = [path = options.key_file, keys = &target->keys]() -> Status {
    StatusOr<KeyRing> loaded = LoadBackupKeys(path);
    RETURN_IF_ERROR(loaded.status(), "--backup-key-file");
    keys->Set(*std::move(loaded));
    return absl::OkStatus();
  };
  if (const Status status = load_keys(); !status.ok()) {
    if (!access.defer_local_errors) return status;
    // Without its keys, the member must neither read nor write the backup.
    target->store = NewGatedStore(std::move(target->store), load_keys);
  }
  return target;
}

}  // namespace kvorum::backup

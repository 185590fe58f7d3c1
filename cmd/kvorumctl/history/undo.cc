#include "cmd/kvorumctl/history/undo.h"

#include <algorithm>
#include <functional>
#include <set>

#include "base/go/shell_word.h"
#include "base/strings.h"

namespace kvorum::ctl::history {
namespace {

using kvorumpb::AuditChange;

// restore-keys skips the keys of a lease that has ended.
bool CanBeUndone(const Change& change) {
  return change.deleted && (!change.audit || change.audit->kind() == AuditChange::DELETE ||
                            change.audit->kind() == AuditChange::DELETE_RANGE);
}

}  // namespace

void AddUndoCommands(KeySource& source, KeySource& all_keys, std::vector<std::string> flags,
                     History* history) {
  std::set<int64_t, std::greater<>> revisions;
  for (const Change& change : history->changes) {
    if (CanBeUndone(change)) revisions.insert(change.revision);
  }
  // If a read fails, the command is printed, because restore-keys checks the revision itself.
  const auto compacted = std::ranges::partition_point(revisions, [&](int64_t revision) {
    const StatusOr<KeySource::State> before = source.Get(revision - 1);
    return !before.ok() || !before->compacted;
  });
  history->has_compacted_deletes = compacted != revisions.end();
  history->partial_undos =
      compacted != revisions.begin() && absl::IsPermissionDenied(all_keys.Get(1).status());
  if (history->partial_undos) {
    const Query& query = history->query;
    const bool as_flag = query.prefix || query.key.starts_with('-');
    flags.insert(flags.begin(), (as_flag ? "--prefix=" : "") + query.key);
  }
  for (auto it = revisions.begin(); it != compacted; ++it) {
    std::string command = StrCat("kvorumctl restore-keys --deleted-at ", *it);
    for (const std::string& flag : flags) StrAppend(&command, " ", ShellWord(flag));
    history->undos.push_back({*it, command});
  }
}

}  // namespace kvorum::ctl::history

#include "cmd/kvorumctl/history/undo.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>

#include <algorithm>
#include <functional>
#include <map>

#include "base/strings.h"
#include "cmd/cli/printable.h"
#include "mvcc/prefix_end.h"

namespace kvorum::ctl::history {
namespace {

using kvorumpb::AuditChange;

// Returns the longest prefix that covers the range.
std::string CoveringPrefix(const std::string& begin, const std::string& end) {
  if (end == std::string(1, '\0')) return "";
  const std::string common = CommonPrefix(begin, end);
  // The range of a prefix ends after the next byte, as with "/app/" and "/app0".
  const std::string longer = begin.substr(0, common.size() + 1);
  return mvcc::PrefixEnd(longer) == end ? longer : common;
}

std::string DeletedPrefix(const Query& query, const Change& change) {
  if (change.audit && change.audit->kind() == AuditChange::DELETE_RANGE) {
    return CoveringPrefix(change.audit->range_key(), change.audit->range_end());
  }
  return query.prefix ? KeyOf(change) : query.key;
}

// restore-keys skips the keys of a lease that has ended.
bool CanBeUndone(const Change& change) {
  return change.deleted && (!change.audit || change.audit->kind() == AuditChange::DELETE ||
                            change.audit->kind() == AuditChange::DELETE_RANGE);
}

std::string UndoCommand(const std::vector<std::string>& flags, const std::string& prefix,
                        int64_t revision) {
  // An argument cannot contain a zero byte.
  std::string command =
      StrCat("kvorumctl restore-keys --prefix ", ShellWord(prefix.substr(0, prefix.find('\0'))),
             " --from-revision ", revision - 1);
  for (const std::string& flag : flags) StrAppend(&command, " ", ShellWord(flag));
  return command;
}

}  // namespace

void AddUndoCommands(KeySource& source, const std::vector<std::string>& flags, History* history) {
  std::map<int64_t, std::string, std::greater<>> prefixes;  // By revision.
  for (const Change& change : history->changes) {
    if (!CanBeUndone(change)) continue;
    const std::string prefix = DeletedPrefix(history->query, change);
    std::string& shared = prefixes.emplace(change.revision, prefix).first->second;
    shared = CommonPrefix(shared, prefix);
  }
  // If a read fails, the command is printed, because restore-keys checks the revision itself.
  const auto compacted = std::partition_point(prefixes.begin(), prefixes.end(), [&](auto& entry) {
    const StatusOr<KeySource::State> before = source.Get(entry.first - 1);
    return !before.ok() || !before->compacted;
  });
  history->has_compacted_deletes = compacted != prefixes.end();
  for (auto it = prefixes.begin(); it != compacted; ++it) {
    history->undos.push_back({it->first, UndoCommand(flags, it->second, it->first)});
  }
}

std::string ShellWord(std::string_view word) {
  const auto is_plain = [](char c) {
    return absl::ascii_isalnum(c) ||
           std::string_view("+,-./:=@_").find(c) != std::string_view::npos;
  };
  // zsh expands a word that begins with '='.
  if (!word.empty() && word.front() != '=' && std::ranges::all_of(word, is_plain)) {
    return std::string(word);
  }
  if (cli::Printable(word) == word) {
    // fish treats a backslash as an escape even in single quotes.
    return StrCat("'", absl::StrReplaceAll(ToAbsl(word), {{"'", R"('\'')"}, {"\\", R"('\\')"}}),
                  "'");
  }
  // This text has no quote, so it stays one word even in a shell that lacks the syntax.
  std::string quoted = "$'";
  for (const char c : word) {
    if (is_plain(c)) {
      quoted += c;
    } else {
      const auto byte = static_cast<unsigned char>(c);
      StrAppend(&quoted, "\\", byte >> 6, (byte >> 3) & 7, byte & 7);
    }
  }
  return quoted + "'";
}

}  // namespace kvorum::ctl::history

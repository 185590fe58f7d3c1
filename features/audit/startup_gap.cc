#include "features/audit/startup_gap.h"

#include <absl/strings/numbers.h>

#include "base/strings.h"
#include "features/audit/log_file.h"
#include "features/audit/reverse_reader.h"

namespace kvorum::audit {
namespace {

// If this much of the log has no change, the gap begins at revision 0.
constexpr size_t kMaxStartupScanBytes = 8 * kMaxUnsyncedBytes;

}  // namespace

StatusOr<std::optional<StartupGap>> FindStartupGap(Env& env, const std::string& path,
                                                   Index committed, WallTime now) {
  ASSIGN_OR_RETURN(ReverseReader reader, ReverseReader::Open(env, path));
  ASSIGN_OR_RETURN(std::string_view line, reader.Next());
  const bool stopped = IsIntact(line) && PeekText(line, "type") == "stop";
  if (line.empty() || (stopped && PeekNumber(line, "unresolved") == 0 &&
                       committed <= Index(PeekNumber(line, "commit_index")))) {
    return std::optional<StartupGap>();
  }
  // Changes are written in the order of their revisions, so the log is complete up to its last
  // change. A power loss can also lose a block before others that it keeps.
  WallTime from;  // The epoch if unknown.
  std::optional<Revision> revision;
  for (size_t scanned = 0; !line.empty() && scanned < kMaxStartupScanBytes;) {
    if (IsIntact(line)) {
      const std::string_view type = PeekText(line, "type");
      const bool synced = type == "start" || type == "stop";
      if (from == WallTime() && type != "gap") from = PeekTime(line, "time").value_or(WallTime());
      if (!revision && (synced || type == "change")) {
        revision = Revision(PeekNumber(line, "revision"));
      }
      if (synced || (revision && scanned > kMaxUnsyncedBytes)) break;
    } else {
      from = WallTime();
      revision.reset();
    }
    scanned += line.size();
    ASSIGN_OR_RETURN(line, reader.Next());
  }
  return std::optional(StartupGap{
      .reason = stopped ? "restart" : "crash",
      .gap = {.from = from, .to = now, .first_revision = revision.value_or(Revision(0))}});
}

StatusOr<LastRun> FindLastRun(Env& env, const std::string& path, MemberId self) {
  ASSIGN_OR_RETURN(ReverseReader reader, ReverseReader::Open(env, path));
  LastRun run;
  for (size_t scanned = 0; scanned < kMaxStartupScanBytes;) {
    ASSIGN_OR_RETURN(const std::string_view line, reader.Next());
    if (line.empty()) break;
    scanned += line.size();
    const std::string_view type = IsIntact(line) ? PeekText(line, "type") : "";
    if (type == "stop") run.removed_members = PeekNumber(line, "removed_members");
    // The start record may be gigabytes away, but request IDs begin with 16 bits of the member ID.
    const bool is_start = type == "start";
    if (!is_start && type != "change") continue;
    const std::string_view hex = PeekText(line, is_start ? "member" : "request");
    uint64_t id = 0;
    if (!absl::SimpleHexAtoi(ToAbsl(hex), &id)) continue;
    if (is_start ? id != self.value() : id >> 48 != (self.value() & 0xffff)) {
      run.other_member = Revision(PeekNumber(line, "revision"));
    }
    break;
  }
  return run;
}

}  // namespace kvorum::audit

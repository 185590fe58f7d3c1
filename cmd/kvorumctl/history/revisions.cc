#include "cmd/kvorumctl/history/revisions.h"

#include <algorithm>

namespace kvorum::ctl::history {
namespace {

void Append(const KeyRevision& change, Revisions* revisions) {
  revisions->changes.push_back(change);
  revisions->first = change.revision;
}

// Adds the changes before `revisions->first`. REQUIRES: the key does not exist just before it.
Status AddReplayed(KeySource& source, size_t limit, Revisions* revisions) {
  const int64_t last = revisions->first - 1;
  int64_t start = 1;
  while (start <= last) {
    ASSIGN_OR_RETURN(const KeySource::Events events,
                     source.Replay(start, last, limit - revisions->changes.size()));
    if (events.compact_revision == 0) {
      for (const KeyRevision& change : events.newest) Append(change, revisions);
      break;
    }
    if (events.compact_revision <= start) {
      return absl::InternalError("the watch was cancelled with an invalid compact revision");
    }
    start = events.compact_revision;
  }
  if (revisions->changes.size() >= limit) return absl::OkStatus();
  revisions->compacted = start > 1;
  if (!revisions->compacted) revisions->first = 1;
  if (revisions->first <= start) return absl::OkStatus();
  // A compaction keeps the version that was current at its revision, but may drop a deletion there.
  revisions->first = start + 1;
  ASSIGN_OR_RETURN(const KeySource::State kept, source.Get(start));
  if (kept.key) Append(*kept.key, revisions);
  return absl::OkStatus();
}

// `state` is the key's state just before `revisions->first`.
Status AddOlder(KeySource& source, KeySource::State state, size_t limit, Revisions* revisions) {
  while (state.key) {
    Append(*state.key, revisions);
    if (revisions->changes.size() >= limit || revisions->first <= 1) return absl::OkStatus();
    ASSIGN_OR_RETURN(state, source.Get(revisions->first - 1));
  }
  revisions->compacted = state.compacted;
  return state.compacted ? absl::OkStatus() : AddReplayed(source, limit, revisions);
}

}  // namespace

std::string CommonPrefix(std::string_view a, std::string_view b) {
  return {a.begin(), std::mismatch(a.begin(), a.end(), b.begin(), b.end()).first};
}

StatusOr<Revisions> ReadRevisions(KeySource& source, int64_t last, size_t limit) {
  ASSIGN_OR_RETURN(const KeySource::State state, source.Get(last));
  if (last == 0) last = state.current_revision;
  Revisions revisions = {.first = last + 1, .last = last};
  revisions.error = AddOlder(source, state, limit, &revisions);
  return revisions;
}

}  // namespace kvorum::ctl::history

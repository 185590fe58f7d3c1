#include "features/recovery/comparison.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <utility>

#include <nlohmann/json.hpp>

#include "base/strings.h"

namespace kvorum::recovery {
namespace {

bool CannotTell(const ComparedMember& member) {
  return absl::IsUnimplemented(member.position.status());
}

bool MajorityRuns(const Comparison& members) {
  int margin = 0;
  for (const ComparedMember& member : members) {
    const bool runs = member.position.ok()
                          ? !member.position->fenced && !member.position->quarantined
                          : CannotTell(member);
    if (!member.info.is_learner) margin += runs ? 1 : -1;
  }
  return margin > 0;
}

}  // namespace

std::string Position::Encode() const {
  return nlohmann::json{{"cluster", cluster.value()}, {"id", id.value()},
                        {"term", last.term.value()},  {"index", last.index.value()},
                        {"has_leader", has_leader},   {"fenced", fenced},
                        {"quarantined", quarantined}, {"recovering", recovering}}
      .dump();
}

StatusOr<Position> Position::Parse(const std::string& json) {
  auto fields = nlohmann::json::parse(json, nullptr, /*allow_exceptions=*/false);
  for (const char* const name : {"cluster", "id", "term", "index"}) {
    if (fields.is_object() && fields[name].is_number_unsigned()) continue;
    return absl::InvalidArgumentError("its response is malformed");
  }
  const auto number = [&fields](const char* name) { return fields[name].get<uint64_t>(); };
  return Position{.cluster = ClusterId(number("cluster")),
                  .id = MemberId(number("id")),
                  .last = {.term = Term(number("term")), .index = Index(number("index"))},
                  .has_leader = fields["has_leader"] == true,
                  .fenced = fields["fenced"] == true,
                  .quarantined = fields["quarantined"] == true,
                  .recovering = fields["recovering"] == true};
}

std::string ComparedMember::Name() const {
  return StrCat(info.name.empty() ? "unnamed" : info.name, " (", HexId(info.id), ", ",
                absl::StrJoin(info.peer_urls, ","), ")");
}

std::string ComparedMember::Describe() const {
  if (!position.ok()) return StrCat(Name(), ": NOT COMPARED: ", position.status().message());
  std::string text = StrCat(Name(), ": last term ", position->last.term.value(), ", index ",
                            position->last.index.value());
  if (position->fenced) text += "; it has lost a directory or entries";
  if (position->quarantined) {
    text +=
        "; QUARANTINED: it is outvoted or has bootstrapped empty, and may have writes that the "
        "others lack, so save its snapshot first";
  }
  return text;
}

Status Judge(const Comparison& members) {
  const auto refuse = [](const auto&... parts) {
    return absl::FailedPreconditionError(StrCat(parts...));
  };
  const ComparedMember& self = members.front();
  for (const ComparedMember& member : members) {
    if (!member.position.ok()) continue;
    if (member.position->has_leader) {
      const std::string text = StrCat("a quorum exists, because ", member.Name(), " has a leader");
      if (MajorityRuns(members)) return refuse(text);
      // A quarantined member that cannot store entries still keeps the leader in office.
      const bool has_quarantined = std::ranges::any_of(members, [](const ComparedMember& one) {
        return one.position.ok() && one.position->quarantined;
      });
      const char* const way_out =
          ". If writes time out, save the snapshot of the quarantined member, stop the member "
          "whose data you give up, and run this command on the other";
      return absl::UnavailableError(StrCat(text, has_quarantined ? way_out : ""));
    }
    if (member.position->recovering && &member != &self) {
      return refuse("another recovery is in progress on ", member.Name());
    }
  }
  // Only the operator may choose the data of a quarantined member, by running the command there.
  const auto newest = std::ranges::max_element(members, {}, [&](const ComparedMember& member) {
    const Position position = member.position.value_or(Position());
    const raft::EntryId last =
        position.quarantined && &member != &self ? raft::EntryId() : position.last;
    return std::pair(last.term, last.index);
  });
  if (newest != members.begin()) {
    return refuse(newest->Name(), " has newer data. Keep it running, and run this command there");
  }
  if (MajorityRuns(members)) {
    return refuse(
        "a quorum exists, because a majority of the voters is running. If they elect no leader, "
        "check their logs and the network between them");
  }
  if (const auto older = std::ranges::find_if(members, CannotTell); older != members.end()) {
    return refuse(older->Name(),
                  " is running, and may have newer data. Upgrade it to this release, or see "
                  "docs/quorum-loss.md#recover-by-hand");
  }
  if (self.position->last.index == Index(0)) return refuse("this member has no data");
  return absl::OkStatus();
}

Status CheckStillConfirmed(const Comparison& confirmed, const Comparison& now) {
  const auto same = [](const ComparedMember& before, const ComparedMember& after) {
    return before.info.id == after.info.id && before.position.ok() == after.position.ok() &&
           (!before.position.ok() || before.position->last == after.position->last);
  };
  if (std::ranges::equal(confirmed, now, same)) return absl::OkStatus();
  return absl::AbortedError("the survivors have changed since the comparison; repeat the command");
}

}  // namespace kvorum::recovery

#pragma once
// The leader's rules for --auto-join: which change a join request leads to, and which learner to
// promote. They are pure functions; service.h carries out the results.

#include <optional>
#include <string>

#include "features/join/follower_health.h"
#include "features/join/messages.h"
#include "features/join/survey.h"
#include "server/membership/member_table.h"

namespace kvorum::join {

struct LeaderView {
  MemberId self;
  ClusterId cluster;
  std::string cluster_version;
  std::string token_digest;
  server::MemberTable table;
  FollowerHealth health;
};

struct Admission {
  // Each action requires that the peer URLs of `member` lead to the sender (see ReachesSender).
  // kAdd adds a learner. kAddVoter gives a removed voter's place back if no learner can be added.
  enum class Action { kNone, kRemove, kAdd, kAddVoter, kAssign };
  Action action = Action::kNone;
  server::MemberInfo member;
  Verdict verdict;  // The response if there is no action.
};

// REQUIRES: view.table includes every change that was committed before the request arrived.
Admission Admit(const Request& request, const LeaderView& view);

// Returns OK if at least one URL has responded, and every response comes from the sender of
// `request` and shows it in the same phase.
Status ReachesSender(const Request& request, const Responses& responses);

// Returns a learner that has joined with --auto-join and can be promoted now.
std::optional<server::MemberInfo> NextPromotion(const LeaderView& view);

}  // namespace kvorum::join

#pragma once
// The leader's rules for --auto-join: which change a join request leads to, and which learner to
// promote. They are pure functions; service.h carries out the results.

#include <optional>

#include "features/join/protocol/messages.h"
#include "features/join/protocol/survey.h"
#include "features/join/service/leader_view.h"

namespace kvorum::join {

struct Admission {
  // Each action requires that the peer URLs of `member` lead to the sender (see ReachesSender). The
  // exception is kRemoveDead, which makes room for the sender and requires that of its own URLs.
  // kAdd adds a learner. kAddVoter gives a removed voter's place back if no learner can be added.
  enum class Action { kNone, kRemove, kRemoveDead, kAdd, kAddVoter, kAssign };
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

#include "features/recovery/recovery_restart.h"

#include <utility>

#include "base/log/log.h"
#include "base/strings.h"
#include "base/threads/notification.h"
#include "features/recovery/advice.h"

namespace kvorum::recovery {
namespace {

// A front end that has given up its sockets may have just accepted a probe.
void AwaitAcceptedProbes() { Notification().WaitFor(std::chrono::milliseconds(500)); }

}  // namespace

void RecoveryRestart::ServeProbes(const server::Config& config, api::FrontEnd& front) {
  const auto reason = [] { return "the member is recovering from quorum loss"; };
  auto serving =
      api::FrontEnd::ServeWithoutMember(api::FrontEndOptions::Of(config), reason, &front);
  if (!serving.ok())
    LOG_WARN("cannot serve /livez during the recovery", {"error", serving.status()});
  probes = std::move(serving).value_or(nullptr);
  AwaitAcceptedProbes();
}

void RecoveryRestart::Fail(const Status& error) {
  if (!confirmed) return;
  LOG_ERROR("the recovery from quorum loss has failed", {"error", error});
  std::exchange(confirmed, {})->request->Finish(error);
}

void RecoveryRestart::OnReady(server::Server& member) {
  if (probes != nullptr) AwaitAcceptedProbes();
  probes.reset();
  if (!confirmed) return;
  confirmed->request->Say(
      StrCat("The member serves alone, at revision ", member.revision().value(), "."));
  for (const server::MemberInfo& self : member.Members()) {
    if (self.id != member.member_id()) continue;
    confirmed->request->Say(HowToRegrow(member.config(), self, confirmed->members));
  }
  std::exchange(confirmed, {})->request->Finish(absl::OkStatus());
}

}  // namespace kvorum::recovery

#include "api/rpc/rpc_observer.h"

#include <algorithm>

#include "server/caller.h"

namespace kvorum::api {

bool ObservedCall::has_active_observer() const {
  return std::any_of(observers_.begin(), observers_.end(),
                     [](const auto& observer) { return observer->active(); });
}

std::shared_ptr<const server::Caller> ObservedCall::CallerForProposal() {
  Notify(&RpcObserver::OnPropose);
  if (caller != nullptr || context.certificate_name().empty()) return caller;
  // The log lines of a slow write need the certificate, which the Raft entry does not have.
  auto named = std::make_shared<server::Caller>();
  named->certificate_name = context.certificate_name();
  return named;
}

void ObservedCall::SetKeys(std::string_view first, std::string_view end, bool is_write) {
  if (!has_active_observer()) return;
  key = first.substr(0, kMaxTargetBytes);
  range_end = end.substr(0, kMaxTargetBytes);
  writes = is_write;
}

}  // namespace kvorum::api

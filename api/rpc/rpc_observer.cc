#include "api/rpc/rpc_observer.h"

#include <algorithm>

namespace kvorum::api {

bool ObservedCall::has_active_observer() const {
  return std::any_of(observers_.begin(), observers_.end(),
                     [](const auto& observer) { return observer->active(); });
}

std::shared_ptr<const server::Caller> ObservedCall::CallerForProposal() {
  Notify(&RpcObserver::OnPropose);
  return caller;
}

void ObservedCall::SetKeys(std::string_view first, std::string_view end, bool is_write) {
  if (!has_active_observer()) return;
  key = first.substr(0, kMaxTargetBytes);
  range_end = end.substr(0, kMaxTargetBytes);
  writes = is_write;
}

}  // namespace kvorum::api

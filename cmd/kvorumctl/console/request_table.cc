#include "cmd/kvorumctl/console/request_table.h"

#include <algorithm>

namespace kvorum::ctl::console {

std::shared_ptr<RequestTable::Entry> RequestTable::Admit(const std::string& lane,
                                                         const std::string& session) {
  std::erase_if(entries_, [](const auto& weak) { return weak.expired(); });
  const size_t in_lane = std::ranges::count_if(entries_, [&lane](const auto& weak) {
    const auto other = weak.lock();
    return other != nullptr && other->lane == lane;
  });
  if (entries_.size() >= kMaxRequests || in_lane >= kMaxRequestsPerLane) return nullptr;
  auto entry = std::make_shared<Entry>();
  entry->lane = lane;
  entry->session = session;
  entries_.push_back(entry);
  return entry;
}

void RequestTable::CancelSession(const std::string& session) {
  for (const auto& weak : entries_) {
    const auto entry = weak.lock();
    if (entry != nullptr && entry->session == session) entry->cancellation.Cancel();
  }
}

void RequestTable::CancelAll() {
  for (const auto& weak : entries_) {
    if (const auto entry = weak.lock()) entry->cancellation.Cancel();
  }
}

}  // namespace kvorum::ctl::console

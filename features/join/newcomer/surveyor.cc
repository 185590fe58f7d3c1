#include "features/join/newcomer/surveyor.h"

#include <algorithm>

#include "base/go/urls.h"
#include "base/threads/notification.h"
#include "features/join/protocol/members.h"

namespace kvorum::join {
namespace {

constexpr Duration kLookupInterval = std::chrono::seconds(5);
constexpr size_t kMaxAddressesOfName = 32;

}  // namespace

Responses SurveyAndWait(JoinPort& port, const std::set<std::string>& urls, const Request& request,
                        Duration timeout, const Addresses& addresses, Responses* by_address) {
  Responses result;
  Notification done;
  Survey(
      port, urls, request, timeout,
      [&](Responses responses) {
        result = std::move(responses);
        done.Notify();
      },
      addresses, by_address);
  done.Wait();
  return result;
}

// A failed lookup keeps the previous list.
void Surveyor::RefreshList(View* view) {
  if (deps_.clock->Now() < next_lookup_) return;
  if (deps_.discover) {
    const StatusOr<std::string> text = deps_.discover();
    StatusOr<server::InitialCluster> list =
        text.ok() ? server::ParseInitialCluster(*text) : text.status();
    view->list_error = std::string(list.status().message());
    if (list.ok()) view->list = *std::move(list);
  }
  if (deps_.resolve) ResolveList(view->list);
  next_lookup_ = deps_.clock->Now() + kLookupInterval;
}

// The first address of a name may be a dead host's, another newcomer's or this member's own.
void Surveyor::ResolveList(const server::InitialCluster& list) {
  addresses_.clear();
  for (const auto& [name, urls] : list) {
    if (name == deps_.config->name) continue;
    for (const std::string& text : urls) {
      const StatusOr<Url> url = ParseUrl(text);
      if (!url.ok() || url->is_unix()) continue;
      StatusOr<std::vector<std::string>> found = deps_.resolve(url->hostname());
      if (!found.ok() || found->size() < 2) continue;
      found->resize(std::min(found->size(), kMaxAddressesOfName));
      addresses_[text] = *std::move(found);
    }
  }
}

bool Surveyor::SurveyPeers(const std::string& obstacle, View* view) {
  view->others = deps_.responder->others();
  std::set<std::string> urls = view->others;
  for (const auto& [name, listed] : view->list) {
    if (name != deps_.config->name) urls.insert(listed.begin(), listed.end());
  }
  for (const server::MemberInfo& founder : view->self.members) {
    if (founder.id == view->self.id) continue;
    urls.insert(founder.peer_urls.begin(), founder.peer_urls.end());
  }
  for (const std::string& own : view->self.peer_urls) urls.erase(own);
  by_address_.clear();
  view->responses = SurveyAndWait(
      *deps_.port, urls,
      {.sender = view->self, .token_digest = deps_.responder->token_digest(), .obstacle = obstacle},
      SurveyTimeout(*deps_.config), addresses_, &by_address_);
  const auto is_self = [view](const auto& entry) {
    // A clone of this directory has the same ID, but other URLs.
    return entry.second.ok() && entry.second->sender.id == view->self.id &&
           ShareUrl(entry.second->sender.peer_urls, view->self.peer_urls);
  };
  is_listed_ =
      std::erase_if(view->responses, is_self) + std::erase_if(by_address_, is_self) > 0 ||
      std::ranges::any_of(view->list, [&](const auto& listed) {
        return listed.first == deps_.config->name || ShareUrl(listed.second, view->self.peer_urls);
      });
  // One name may lead to two clusters.
  for (const auto& [address, response] : by_address_) {
    if (response.ok() && response->same_token) deps_.responder->Learn(*response);
  }
  for (auto& [url, response] : view->responses) {
    if (absl::IsUnimplemented(response.status())) {
      const StatusOr<server::Peers::Cluster> cluster = deps_.query_members(url);
      if (!cluster.ok()) continue;
      response = Response{.sender = {.phase = Phase::kRunning,
                                     .cluster = cluster->id,
                                     .has_data = true,
                                     .members = cluster->members}};
    }
    if (response.ok()) deps_.responder->Learn(*response);
  }
  return deps_.responder->others() == view->others;
}

}  // namespace kvorum::join

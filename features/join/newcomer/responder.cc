#include "features/join/newcomer/responder.h"

#include <algorithm>

#include "base/go/urls.h"
#include "features/join/protocol/members.h"

namespace kvorum::join {
namespace {

constexpr size_t kMaxOtherUrls = 256;

}  // namespace

StatusOr<std::string> Responder::Respond(const std::string& bytes) {
  ASSIGN_OR_RETURN(const Request request, ParseRequest(bytes));
  if (request.sender.has_data || request.sender.recovering) AddOthers(request.sender.peer_urls);
  absl::MutexLock lock(&mutex_);
  Response response{.sender = state_, .same_token = request.token_digest == token_digest_};
  if (request.sender.recovering) {
    response.known_urls.assign(others_.begin(), others_.end());
    response.known_urls.resize(std::min(others_.size(), kMaxListItems));
  }
  return Encode(response);
}

void Responder::AddOthers(const std::vector<std::string>& urls) {
  const StatusOr<std::vector<Url>> parsed = ParseUrlList(urls);
  if (!parsed.ok()) return;
  absl::MutexLock lock(&mutex_);
  for (const Url& url : *parsed) {
    // The new peer may have data, which would veto a new cluster.
    if (others_.size() < kMaxOtherUrls && others_.insert(url.text).second) {
      state_.confirmed_list.clear();
    }
  }
}

void Responder::Learn(const Response& response) {
  AddOthers(response.known_urls);
  if (!response.sender.has_data) return;
  for (const server::MemberInfo& member : response.sender.members) AddOthers(member.peer_urls);
}

void Responder::KeepOnly(const std::vector<server::MemberInfo>& members) {
  absl::MutexLock lock(&mutex_);
  std::erase_if(others_, [&members](const std::string& url) {
    return std::ranges::none_of(members, [&url](const server::MemberInfo& member) {
      return ShareUrl(member.peer_urls, {url});
    });
  });
}

std::set<std::string> Responder::others() const {
  absl::MutexLock lock(&mutex_);
  return others_;
}

void Responder::Publish(State state, const std::set<std::string>& surveyed) {
  absl::MutexLock lock(&mutex_);
  state_ = std::move(state);
  if (surveyed != others_) state_.confirmed_list.clear();
}

}  // namespace kvorum::join

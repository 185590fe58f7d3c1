#include "features/join/protocol/survey.h"

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <memory>
#include <tuple>
#include <utility>

#include "base/strings.h"

namespace kvorum::join {

namespace {

// Orders the responses from the addresses of one URL. Those of the sender itself come last.
auto RankOf(const StatusOr<Response>& response, MemberId sender) {
  const bool is_other = response.ok() && response->sender.id != sender;
  const bool has_data = is_other && response->sender.has_data;
  return std::tuple(has_data && response->same_token,
                    has_data && response->sender.leader != MemberId(0), has_data,
                    absl::IsUnimplemented(response.status()), is_other, !response.ok());
}

class SurveyResults {
 public:
  SurveyResults(MemberId sender, size_t requests, std::function<void(Responses)> done,
                Responses* by_address)
      : sender_(sender), done_(std::move(done)), by_address_(by_address), missing_(requests) {}

  void Add(const std::string& url, const std::string& address, const StatusOr<std::string>& body) {
    const StatusOr<Response> response = body.ok() ? ParseResponse(*body) : body.status();
    Responses all;
    {
      absl::MutexLock lock(&mutex_);
      if (by_address_ != nullptr && !address.empty()) {
        by_address_->emplace(StrCat(url, " at ", address), response);
      }
      const auto [known, is_first] = responses_.emplace(url, response);
      if (!is_first && RankOf(response, sender_) > RankOf(known->second, sender_)) {
        known->second = response;
      }
      if (--missing_ > 0) return;
      all.swap(responses_);
    }
    done_(std::move(all));
  }

 private:
  const MemberId sender_;
  const std::function<void(Responses)> done_;
  absl::Mutex mutex_;
  Responses* const by_address_ ABSL_PT_GUARDED_BY(mutex_);
  size_t missing_ ABSL_GUARDED_BY(mutex_);
  Responses responses_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

void Survey(JoinPort& port, const std::set<std::string>& urls, const Request& request,
            Duration timeout, std::function<void(Responses)> done, const Addresses& addresses,
            Responses* by_address) {
  if (urls.empty()) return done({});
  std::vector<std::pair<std::string, std::string>> targets;
  for (const std::string& url : urls) {
    const auto several = addresses.find(url);
    if (several == addresses.end()) {
      targets.emplace_back(url, "");
      continue;
    }
    for (const std::string& address : several->second) targets.emplace_back(url, address);
  }
  const auto results = std::make_shared<SurveyResults>(request.sender.id, targets.size(),
                                                       std::move(done), by_address);
  const std::string bytes = Encode(request);
  for (const auto& [url, address] : targets) {
    port.SendJoinRequest(url, address, bytes, timeout,
                         std::bind_front(&SurveyResults::Add, results, url, address));
  }
}

const Response* FirstResponse(const Responses& responses, const std::vector<std::string>& urls) {
  for (const std::string& url : urls) {
    const auto found = responses.find(url);
    if (found != responses.end() && found->second.ok()) return &*found->second;
  }
  return nullptr;
}

}  // namespace kvorum::join

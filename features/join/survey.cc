#include "features/join/survey.h"

#include <absl/synchronization/mutex.h>

#include <memory>
#include <utility>

namespace kvorum::join {

void Survey(JoinPort& port, const std::set<std::string>& urls, const Request& request,
            Duration timeout, std::function<void(Responses)> done) {
  if (urls.empty()) return done({});
  struct Collected {
    absl::Mutex mutex;
    Responses responses;
    std::function<void(Responses)> done;
  };
  const auto collected = std::make_shared<Collected>();
  collected->done = std::move(done);
  const std::string bytes = Encode(request);
  for (const std::string& url : urls) {
    port.SendJoinRequest(url, bytes, timeout,
                         [collected, url, count = urls.size()](const StatusOr<std::string>& body) {
                           StatusOr<Response> response =
                               body.ok() ? ParseResponse(*body) : body.status();
                           {
                             absl::MutexLock lock(&collected->mutex);
                             collected->responses.emplace(url, std::move(response));
                             if (collected->responses.size() < count) return;
                           }
                           collected->done(std::move(collected->responses));
                         });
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

#pragma once
// Responder reports a waiting member's state to its peers, and collects the URLs of those that are
// in a cluster. It is thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "features/join/protocol/messages.h"

namespace kvorum::join {

class Responder {
 public:
  explicit Responder(std::string token_digest) : token_digest_(std::move(token_digest)) {}

  // Returns the encoded response to an encoded request.
  StatusOr<std::string> Respond(const std::string& bytes);
  // `surveyed` are the other peers that the caller has taken into account.
  void Publish(State state, const std::set<std::string>& surveyed);

  void AddOthers(const std::vector<std::string>& urls);
  // Adds the peers that `response` names.
  void Learn(const Response& response);
  // Forgets all other peers. A newcomer may wait for months, while the hosts come and go.
  void KeepOnly(const std::vector<server::MemberInfo>& members);
  std::set<std::string> others() const;

  const std::string& token_digest() const { return token_digest_; }

 private:
  const std::string token_digest_;
  mutable absl::Mutex mutex_;
  State state_ ABSL_GUARDED_BY(mutex_);
  std::set<std::string> others_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::join

#include "server/peer/requests/renewal_receiver.h"

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <utility>

#include "server/peer/codec/renewal_codec.h"
#include "server/peer/responses.h"

namespace kvorum::server::peer {

// Collects the results of one batch. Thread-safe.
class RenewalReceiver::Batch {
 public:
  Batch(const std::vector<LeaseId>& ids, std::function<void(http::Reply)> respond)
      : state_{.ids = ids,
               .results = std::vector<int64_t>(ids.size(), kRenewalPending),
               .missing = ids.size(),
               .respond = std::move(respond)} {}

  void SetResult(size_t index, const Response<int64_t>& result) {
    {
      absl::MutexLock lock(&mutex_);
      if (!state_.respond) return;
      if (result.error == Error::kOk) {
        state_.results[index] = result.value;
      } else if (result.error == Error::kLeaseNotFound) {
        state_.results[index] = kRenewalNotFound;
      } else {
        state_.error = result.error;
      }
      if (--state_.missing > 0) return;
    }
    Respond();
  }

  // Sends the results so far and frees them. Later calls have no effect.
  void Respond() {
    absl::ReleasableMutexLock lock(&mutex_);
    const State state = std::exchange(state_, State());
    lock.Release();
    if (!state.respond) return;
    if (state.error != Error::kOk) return state.respond(RenewErrorReply(state.error));
    state.respond({.headers = {{"Content-Type", "application/octet-stream"}},
                   .body = EncodeRenewalResults(state.ids, state.results)});
  }

  bool responded() const {
    absl::MutexLock lock(&mutex_);
    return !state_.respond;
  }

 private:
  struct State {
    std::vector<LeaseId> ids;
    std::vector<int64_t> results;
    size_t missing = 0;
    Error error = Error::kOk;
    std::function<void(http::Reply)> respond;  // Null once the response has been sent.
  };

  mutable absl::Mutex mutex_;
  State state_ ABSL_GUARDED_BY(mutex_);
};

void RenewalReceiver::Serve(const std::vector<LeaseId>& ids,
                            std::function<void(http::Reply)> respond) {
  const auto batch = std::make_shared<Batch>(ids, std::move(respond));
  if (*unfinished_ >= kMaxUnfinished) return batch->Respond();
  *unfinished_ += ids.size();
  for (size_t i = 0; i < ids.size(); ++i) {
    handler_->RenewLease(ids[i],
                         [batch, i, unfinished = unfinished_](const Response<int64_t>& result) {
                           --*unfinished;
                           batch->SetResult(i, result);
                         });
  }
  if (batch->responded()) return;
  delayed_.push_back(batch);
  if (delayed_.size() > 1) return;
  timer_.After(kMaxDelay, [this] {
    for (const std::shared_ptr<Batch>& late : std::exchange(delayed_, {})) late->Respond();
  });
}

}  // namespace kvorum::server::peer

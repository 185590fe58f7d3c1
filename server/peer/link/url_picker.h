#pragma once
// UrlPicker is the one record of which of a peer's URLs works. All senders start with the picked
// URL. The streams and the prober keep the record current even on an idle member.
//
// Thread-safe. Follows etcd rafthttp/urlpick.go.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "net/http/url.h"

namespace kvorum::server::peer {

// The pickers of all peers, for senders that know a member by its URLs.
class UrlOrder {
 public:
  virtual ~UrlOrder() = default;
  // Returns a member's `urls`, starting with the picked URL if the member is a peer.
  virtual std::vector<std::string> InDialOrder(std::vector<std::string> urls) const = 0;
  // Picks `url`, at which its peer has just responded.
  virtual void Prefer(const std::string& url) = 0;
};

class UrlPicker {
 public:
  // REQUIRES: `urls` is not empty.
  explicit UrlPicker(std::vector<Url> urls) : urls_(std::move(urls)) {}

  // Replaces the URLs. Picks the first unless the picked URL remains.
  // REQUIRES: `urls` is not empty.
  void Update(std::vector<Url> urls) {
    absl::MutexLock lock(&mutex_);
    const std::string picked = urls_[picked_].text;
    urls_ = std::move(urls);
    picked_ = 0;
    MoveTo(picked);
  }
  // Does nothing if `url` belongs to another member.
  void Prefer(const std::string& url) {
    absl::MutexLock lock(&mutex_);
    MoveTo(url);
  }
  Url Pick() const {
    absl::MutexLock lock(&mutex_);
    return urls_[picked_];
  }
  // Advances to the next URL, unless another caller has already moved past `url`.
  void Unreachable(const Url& url) {
    absl::MutexLock lock(&mutex_);
    if (urls_[picked_].text == url.text) picked_ = (picked_ + 1) % urls_.size();
  }
  std::vector<Url> urls() const {
    absl::MutexLock lock(&mutex_);
    return urls_;
  }

 private:
  void MoveTo(const std::string& url) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    for (size_t i = 0; i < urls_.size(); ++i) {
      if (urls_[i].text == url) picked_ = i;
    }
  }

  mutable absl::Mutex mutex_;
  std::vector<Url> urls_ ABSL_GUARDED_BY(mutex_);
  size_t picked_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace kvorum::server::peer

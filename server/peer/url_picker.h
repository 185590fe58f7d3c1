#pragma once
// UrlPicker selects one of a member's URLs and keeps using it until it fails.
//
// Thread-safe. Follows etcd rafthttp/urlpick.go.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstddef>
#include <utility>
#include <vector>

#include "net/http/url.h"

namespace kvorum::server::peer {

class UrlPicker {
 public:
  // REQUIRES: `urls` is not empty.
  explicit UrlPicker(std::vector<Url> urls) : urls_(std::move(urls)) {}

  // Replaces the URLs and picks the first. REQUIRES: `urls` is not empty.
  void Update(std::vector<Url> urls) {
    absl::MutexLock lock(&mutex_);
    urls_ = std::move(urls);
    picked_ = 0;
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
  mutable absl::Mutex mutex_;
  std::vector<Url> urls_ ABSL_GUARDED_BY(mutex_);
  size_t picked_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace kvorum::server::peer

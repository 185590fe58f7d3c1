#pragma once
// TrafficService implements kvorumpb.Traffic, which etcd does not have. Its thread reads the
// counters that /metrics exports at every History::kStep, so it adds no work to any request.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <memory>
#include <thread>

#include "api/rpc/service.h"
#include "base/threads/notification.h"
#include "features/traffic/history.h"

namespace kvorum::traffic {

class TrafficService final : public api::Service {
 public:
  explicit TrafficService(const api::ServiceContext& context);
  ~TrafficService() override;

 private:
  api::Task<api::Reply> Report(api::UnaryCall& call);
  void Record();

  absl::Mutex mutex_;
  History history_ ABSL_GUARDED_BY(mutex_);
  Notification stop_;
  std::thread thread_;
};

}  // namespace kvorum::traffic

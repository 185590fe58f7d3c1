#include "base/wakeup_batch.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace kvorum {
namespace {

thread_local WakeupBatch* batch_of_thread = nullptr;

}  // namespace

WakeupBatch::WakeupBatch() {
  CHECK(batch_of_thread == nullptr) << "the thread has a batch already";
  batch_of_thread = this;
}

WakeupBatch::~WakeupBatch() {
  batch_of_thread = nullptr;
  Flush();
}

bool WakeupBatch::Add(Target* target) {
  if (batch_of_thread == nullptr) return false;
  std::vector<Target*>& targets = batch_of_thread->targets_;
  if (std::find(targets.begin(), targets.end(), target) == targets.end()) {
    targets.push_back(target);
  }
  return true;
}

// A target may do work here, which may add others or itself again.
void WakeupBatch::Flush() {
  for (size_t i = 0; i < targets_.size(); ++i) std::exchange(targets_[i], nullptr)->WakeIfFilled();
  targets_.clear();
}

}  // namespace kvorum

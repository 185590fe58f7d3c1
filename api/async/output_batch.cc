#include "api/async/output_batch.h"

#include <utility>
#include <vector>

#include "base/threads/wakeup_batch.h"

namespace kvorum::api {
namespace {

struct OutputBatch final : WakeupBatch::Target {
  // Uses an index, because Flush may add more outputs.
  void WakeIfFilled(InlinePolicy /*help*/) override {
    for (size_t i = 0; i < outputs.size(); ++i) std::exchange(outputs[i], nullptr)->Flush();
    outputs.clear();
  }

  std::vector<std::shared_ptr<Output>> outputs;
};

}  // namespace

bool AddToOutputBatch(const std::shared_ptr<Output>& output) {
  static thread_local OutputBatch batch;
  if (!WakeupBatch::AddLast(&batch)) return false;
  batch.outputs.push_back(output);
  return true;
}

}  // namespace kvorum::api

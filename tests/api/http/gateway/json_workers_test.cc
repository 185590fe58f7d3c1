#include "api/http/gateway/json_workers.h"

#include <gtest/gtest.h>

#include <functional>
#include <thread>

#include "base/threads/notification.h"

namespace kvorum::api {
namespace {

class JsonWorkersTest : public testing::Test {
 protected:
  JsonWorkersTest() { loop_.Start(); }
  ~JsonWorkersTest() override { loop_.Finish(); }

  // Starts a conversion that lasts until `release`, and notifies `done` afterwards.
  Detached Convert(size_t bytes, const Notification* release, Notification* done) {
    const EventLoop::Hold hold(&loop_);
    co_await loop_.Switch();
    const std::thread::id loop_thread = std::this_thread::get_id();
    const std::function<size_t()> convert = [&] {
      release->Wait();
      return bytes;
    };
    const size_t result = co_await workers_.Run(&loop_, bytes, convert);
    EXPECT_EQ(result, bytes);
    EXPECT_EQ(std::this_thread::get_id(), loop_thread);
    done->Notify();
  }

  Notification release_[3];
  Notification done_[3];
  EventLoop loop_{"test"};
  JsonWorkers workers_{/*medium_threads=*/1};
};

TEST_F(JsonWorkersTest, SmallerMessagesOvertakeLargerOnes) {
  const size_t sizes[] = {JsonWorkers::kMaxMediumBytes + 1, JsonWorkers::kMaxInlineBytes + 1, 100};
  for (int i = 0; i < 3; ++i) Convert(sizes[i], &release_[i], &done_[i]);
  for (int i = 2; i >= 0; --i) {
    release_[i].Notify();
    EXPECT_TRUE(done_[i].WaitFor(std::chrono::seconds(30))) << sizes[i] << " bytes";
  }
}

}  // namespace
}  // namespace kvorum::api

#include "api/transport/stall_detector.h"

#include <gtest/gtest.h>

namespace kvorum::api {
namespace {

TEST(StallDetectorTest, AnIdleClientIsNotStalled) {
  StallDetector detector;
  for (int i = 0; i < 3; ++i) detector.Add({});
  EXPECT_EQ(detector.not_reading(), 0);
  EXPECT_EQ(detector.not_sending(), 0);
}

TEST(StallDetectorTest, FramingAWaitingResponseIsProgress) {
  StallDetector detector;
  for (int i = 0; i < 4; ++i) detector.Add({.unframed_bytes = 1000});
  EXPECT_EQ(detector.not_reading(), 3);
  detector.Add({.unframed_bytes = 5000, .framed_waiting_response = true});
  EXPECT_EQ(detector.not_reading(), 0);
}

TEST(StallDetectorTest, ADrainingSocketIsProgressAndAFillingOneIsNot) {
  StallDetector detector;
  for (const size_t bytes : {100, 200, 200}) {
    detector.Add({.unframed_bytes = 1000, .unacknowledged_bytes = bytes});
  }
  EXPECT_EQ(detector.not_reading(), 2);
  detector.Add({.unframed_bytes = 1000, .unacknowledged_bytes = 199});
  EXPECT_EQ(detector.not_reading(), 0);
}

TEST(StallDetectorTest, SteadyTrafficIsProgressUnlessAResponseIsStuck) {
  StallDetector steady;
  StallDetector stuck;
  for (const int64_t total : {1000, 2000, 3000}) {
    steady.Add({.unacknowledged_bytes = 100, .acknowledged_bytes = total});
    stuck.Add({.unframed_bytes = 1, .unacknowledged_bytes = 100, .acknowledged_bytes = total});
  }
  EXPECT_EQ(steady.not_reading(), 0);
  EXPECT_EQ(stuck.not_reading(), 2);
}

TEST(StallDetectorTest, AnIncompleteRequestMustAdvance) {
  StallDetector detector;
  for (int i = 0; i < 3; ++i) detector.Add({.missing_request_bytes = 1000});
  EXPECT_EQ(detector.not_sending(), 2);
  detector.Add({.missing_request_bytes = 999});
  EXPECT_EQ(detector.not_sending(), 0);
}

}  // namespace
}  // namespace kvorum::api

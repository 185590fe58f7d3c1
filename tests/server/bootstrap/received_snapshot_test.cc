#include "server/bootstrap/received_snapshot.h"

#include <gtest/gtest.h>

namespace kvorum::server {
namespace {

TEST(WithBackendError, ReportsDamageOnlyIfNoRetryCanSucceed) {
  using enum absl::StatusCode;
  const auto code = [](absl::StatusCode snapshot, absl::StatusCode backend) {
    return WithBackendError(Status(snapshot, "snapshot"), Status(backend, "backend")).code();
  };
  EXPECT_EQ(code(kDataLoss, kOk), kDataLoss);
  EXPECT_EQ(code(kDataLoss, kNotFound), kDataLoss);
  EXPECT_EQ(code(kNotFound, kDataLoss), kDataLoss);
  EXPECT_EQ(code(kInternal, kDataLoss), kInternal);
  EXPECT_EQ(code(kDataLoss, kInternal), kInternal);
  EXPECT_EQ(code(kDataLoss, kResourceExhausted), kResourceExhausted);
}

}  // namespace
}  // namespace kvorum::server

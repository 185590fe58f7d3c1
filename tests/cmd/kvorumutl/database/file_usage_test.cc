#include "cmd/kvorumutl/database/file_usage.h"

#include <gtest/gtest.h>

#include "features/usage/measure_usage.h"
#include "mvcc/usage/usage_report.h"
#include "tests/mvcc/usage_fixture.h"

namespace kvorum::utl {
namespace {

using FileUsageTest = mvcc::UsageTest;

TEST_F(FileUsageTest, FileAndStoreAgreeDuringAndAfterCompactions) {
  kvorumpb::UsageRequest request;
  request.set_depth(2);
  request.set_top_keys(100);
  ASSERT_OK(mvcc::NormalizeUsageRequest(&request));
  store_->backend().batch().Put(mvcc::Bucket::kLease, "id", "lease");
  for (int round = 0; round < 60; ++round) {
    for (int n = 0; n < 5; ++n) WriteRandomly();
    if (round > 0) store_->Compact(store_->current_revision() - round % 3);
    if (round % 10 == 9) FinishCompactions();
    Commit();
    request.set_prefix(round % 4 == 3 ? "/1/" : "");
    kvorumpb::UsageResponse of_store;
    const auto never = [] { return server::Error::kOk; };
    ASSERT_EQ(usage::MeasureStoreUsage(*store_, {}, request, never, &of_store), server::Error::kOk);
    ASSERT_OK_AND_ASSIGN(const std::string image, Export());
    mvcc::boltfile::StringFile file(image);
    ASSERT_OK_AND_ASSIGN(const kvorumpb::UsageResponse of_file, MeasureFileUsage(file, request));
    ASSERT_EQ(of_file.DebugString(), of_store.DebugString()) << "round " << round;
  }
}

}  // namespace
}  // namespace kvorum::utl

#include "features/backup/store/gated_store.h"

#include <gmock/gmock.h>

#include "base/files/env.h"
#include "features/backup/store/file_store.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::backup {
namespace {

TEST(GatedStoreTest, FailsUntilAListingFindsThePreconditionMet) {
  const TempDir dir;
  Status precondition = absl::NotFoundError("no key file");
  const auto store =
      NewGatedStore(NewFileStore(PosixEnv(), dir.path()), [&] { return precondition; });
  EXPECT_EQ(store->LatentError(), absl::FailedPreconditionError("no key file"));
  EXPECT_CODE(kFailedPrecondition, store->List("", ""));

  // The caller of a write may already have found the key ring empty.
  precondition = absl::OkStatus();
  EXPECT_CODE(kFailedPrecondition, store->NewWriter("a", 0));
  EXPECT_CODE(kFailedPrecondition, store->NewReader("a"));
  EXPECT_CODE(kFailedPrecondition, store->Delete("a"));
  EXPECT_CODE(kFailedPrecondition, store->DeleteAbandonedUploads(WallTime()));

  EXPECT_OK(store->List("", ""));
  precondition = absl::NotFoundError("no key file");
  EXPECT_OK(store->LatentError());
  EXPECT_OK(store->NewWriter("a", 0));
}

}  // namespace
}  // namespace kvorum::backup

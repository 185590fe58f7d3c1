#include "mvcc/backend/status_convert.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "tests/testing/expect_ok.h"

namespace kvorum::mvcc {
namespace {

using RocksStatus = rocksdb::Status;
using absl::StatusCode;

RocksStatus Of(RocksStatus::Code code, RocksStatus::SubCode subcode = RocksStatus::kNone) {
  return {code, subcode, RocksStatus::kNoError, "text"};
}

// Callers rely on these mappings. In particular, Internal is fatal.
TEST(StatusConvertTest, ConvertsEveryCode) {
  const std::map<RocksStatus::Code, StatusCode> meanings = {
      {RocksStatus::kOk, StatusCode::kOk},
      {RocksStatus::kNotFound, StatusCode::kNotFound},
      {RocksStatus::kCorruption, StatusCode::kDataLoss},
      {RocksStatus::kNotSupported, StatusCode::kInternal},
      {RocksStatus::kInvalidArgument, StatusCode::kInternal},
      {RocksStatus::kIOError, StatusCode::kInternal},
      {RocksStatus::kMergeInProgress, StatusCode::kInternal},
      {RocksStatus::kIncomplete, StatusCode::kUnavailable},
      {RocksStatus::kShutdownInProgress, StatusCode::kUnavailable},
      {RocksStatus::kTimedOut, StatusCode::kUnavailable},
      {RocksStatus::kAborted, StatusCode::kUnavailable},
      {RocksStatus::kBusy, StatusCode::kUnavailable},
      {RocksStatus::kExpired, StatusCode::kInternal},
      {RocksStatus::kTryAgain, StatusCode::kUnavailable},
      {RocksStatus::kCompactionTooLarge, StatusCode::kResourceExhausted},
      {RocksStatus::kColumnFamilyDropped, StatusCode::kInternal},
  };
  EXPECT_EQ(meanings.size(), static_cast<size_t>(RocksStatus::kMaxCode)) << "RocksDB has others";
  for (const auto& [code, ours] : meanings) {
    const Status converted = FromRocksDb(Of(code));
    EXPECT_EQ(converted.code(), ours) << Of(code).ToString();
    EXPECT_EQ(converted.message(), code == RocksStatus::kOk ? "" : Of(code).ToString());
  }
}

TEST(StatusConvertTest, RecognizesAllFormsOfAFullDisk) {
  EXPECT_CODE(kResourceExhausted, FromRocksDb(Of(RocksStatus::kIOError, RocksStatus::kNoSpace)));
  EXPECT_CODE(kResourceExhausted, FromRocksDb(Of(RocksStatus::kIOError, RocksStatus::kSpaceLimit)));
  // DBImpl::DelayWrite returns this if writes are stalled by a persistent error.
  const RocksStatus full = RocksStatus::NoSpace("While appending to file: 000012.sst");
  EXPECT_CODE(kResourceExhausted, FromRocksDb(RocksStatus::Incomplete(full.ToString())));
  EXPECT_CODE(kUnavailable, FromRocksDb(RocksStatus::Incomplete("Write stall")));
}

TEST(StatusConvertTest, MissingFileIsNotADiskFailure) {
  EXPECT_CODE(kNotFound, FromRocksDb(Of(RocksStatus::kIOError, RocksStatus::kPathNotFound)));
  EXPECT_CODE(kNotFound, FromRocksDb(ToRocksDb(absl::NotFoundError("x"))));
  EXPECT_CODE(kResourceExhausted, FromRocksDb(ToRocksDb(absl::ResourceExhaustedError("x"))));
  EXPECT_CODE(kInternal, FromRocksDb(ToRocksDb(absl::InternalError("x"))));
  EXPECT_OK(FromRocksDb(ToRocksDb(absl::OkStatus())));
}

TEST(StatusConvertTest, MissingSstFileHasADistinctError) {
  const Status missing =
      FromRocksDb(rocksdb::Status::Corruption("open /s/000010.ldb: No such file or directory"));
  EXPECT_EQ(missing.message(), "Corruption: open /s/000010.sst: No such file or directory");
}

}  // namespace
}  // namespace kvorum::mvcc

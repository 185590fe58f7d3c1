#include "server/peer/codec/renewal_codec.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace kvorum::server::peer {
namespace {

// Members of different releases exchange these bytes.
TEST(RenewalCodecTest, FormatIsStable) {
  const std::vector<LeaseId> ids = {LeaseId(0x0102), LeaseId(-3)};
  const std::vector<int64_t> results = {kRenewalPending, 60};
  const std::string first("\0\0\0\0\0\0\1\2", 8);
  const std::string second = "\xff\xff\xff\xff\xff\xff\xff\xfd";
  const std::string response =
      first + "\xff\xff\xff\xff\xff\xff\xff\xfe" + second + std::string("\0\0\0\0\0\0\0\x3c", 8);
  EXPECT_EQ(EncodeRenewalBatch(ids), first + second);
  EXPECT_EQ(DecodeRenewalBatch(first + second), ids);
  EXPECT_EQ(EncodeRenewalResults(ids, results), response);
  EXPECT_EQ(DecodeRenewalResults(ids, response), results);
}

TEST(RenewalCodecTest, RejectsBatchesOfAnInvalidSize) {
  for (const size_t bytes : std::vector<size_t>{0, 7, 9, 8 * (kMaxBatchRenewals + 1)}) {
    EXPECT_FALSE(DecodeRenewalBatch(std::string(bytes, 'x'))) << bytes;
  }
  EXPECT_TRUE(DecodeRenewalBatch(std::string(8 * kMaxBatchRenewals, 'x')));
}

TEST(RenewalCodecTest, RejectsResultsThatDoNotMatchTheBatch) {
  const std::vector<LeaseId> ids = {LeaseId(1), LeaseId(2)};
  const std::vector<LeaseId> swapped = {LeaseId(2), LeaseId(1)};
  const std::vector<int64_t> results = {60, 60};
  const std::string body = EncodeRenewalResults(ids, results);
  EXPECT_FALSE(DecodeRenewalResults(swapped, body));
  EXPECT_FALSE(DecodeRenewalResults(ids, body.substr(0, 16)));
  EXPECT_FALSE(DecodeRenewalResults(ids, body + "x"));
  EXPECT_FALSE(DecodeRenewalResults(ids, EncodeRenewalResults(ids, std::vector<int64_t>{60, -3})));
}

}  // namespace
}  // namespace kvorum::server::peer

#include "api/wire/page_blocks.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <vector>

namespace kvorum::api {
namespace {

TEST(PageBlocksTest, BlocksAreFullyWritableAndReused) {
  PageBlocks blocks;
  char* const block = blocks.Take();
  std::fill_n(block, PageBlocks::kBlockBytes, 'x');
  blocks.Give(block);
  EXPECT_EQ(blocks.Take(), block);
  EXPECT_EQ(block[PageBlocks::kBlockBytes - 1], 'x') << "the same pages, not fresh ones";
  blocks.Give(block);
}

TEST(PageBlocksTest, NeverHandsOutABlockTwice) {
  PageBlocks blocks;
  for (int round = 0; round < 3; ++round) {
    std::vector<char*> taken;
    for (size_t i = 0; i < blocks.max_kept() + 3; ++i) taken.push_back(blocks.Take());
    EXPECT_EQ(std::set<char*>(taken.begin(), taken.end()).size(), taken.size());
    for (char* block : taken) *block = 'x';
    for (char* block : taken) blocks.Give(block);
  }
}

// Blocks beyond max_kept() are unmapped, so querying their addresses finds no pages.
TEST(PageBlocksTest, FreesBlocksBeyondTheCacheLimit) {
  PageBlocks blocks;
  std::vector<char*> taken;
  for (size_t i = 0; i < blocks.max_kept() + 8; ++i) taken.push_back(blocks.Take());
  for (char* block : taken) *block = 'x';
  for (char* block : taken) blocks.Give(block);
  size_t used_again = 0;
  std::vector<char*> again;
  for (size_t i = 0; i < taken.size(); ++i) {
    again.push_back(blocks.Take());
    used_again += *again.back() == 'x' ? 1 : 0;
  }
  EXPECT_EQ(used_again, blocks.max_kept());
  for (char* block : again) blocks.Give(block);
}

}  // namespace
}  // namespace kvorum::api

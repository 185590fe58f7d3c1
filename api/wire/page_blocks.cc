#include "api/wire/page_blocks.h"

#include <sys/mman.h>

#include "base/check.h"

namespace kvorum::api {
namespace {

void Unmap(char* block) { CHECK_EQ(munmap(block, PageBlocks::kBlockBytes), 0); }

}  // namespace

PageBlocks::~PageBlocks() {
  absl::MutexLock lock(&mutex_);
  CHECK_EQ(taken_, 0u);
  for (char* block : kept_) Unmap(block);
}

char* PageBlocks::Take() {
  {
    absl::MutexLock lock(&mutex_);
    ++taken_;
    if (!kept_.empty()) {
      char* const block = kept_.back();
      kept_.pop_back();
      return block;
    }
  }
  // The whole block will be written, and MAP_POPULATE is cheaper than one fault per page.
  void* const pages = mmap(nullptr, kBlockBytes, PROT_READ | PROT_WRITE,
                           MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);
  CHECK(pages != MAP_FAILED) << "failed to allocate memory for a response";
  return static_cast<char*>(pages);
}

void PageBlocks::Give(char* block) {
  {
    absl::MutexLock lock(&mutex_);
    --taken_;
    if (kept_.size() < max_kept_) {
      kept_.push_back(block);
      return;
    }
  }
  Unmap(block);
}

}  // namespace kvorum::api

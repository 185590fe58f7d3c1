#include "cmd/kvorumutl/database/bad_sector_env.h"

#include <algorithm>
#include <span>

#include "base/files/read_only_file.h"

namespace kvorum::utl {

class BadSectorEnv::Reader final : public ReadOnlyFile {
 public:
  Reader(BadSectorEnv& env, std::string path, std::unique_ptr<File> file, uint64_t size)
      : env_(env), path_(std::move(path)), file_(std::move(file)), size_(size) {}

  StatusOr<uint64_t> Size() override { return size_; }
  StatusOr<size_t> ReadAt(uint64_t offset, std::span<char> out) override {
    env_.on_read_();
    if (!env_.bad_blocks_.contains(path_)) {
      if (StatusOr<size_t> read = file_->ReadAt(offset, out); read.ok()) return read;
    }
    out = out.first(std::min<uint64_t>(out.size(), size_ - std::min(offset, size_)));
    for (size_t done = 0; done < out.size();) {
      const uint64_t at = offset + done;
      const uint64_t block = at - at % kBlockBytes;
      const std::span<char> chunk =
          out.subspan(done, std::min<uint64_t>(out.size() - done, block + kBlockBytes - at));
      if (IsBad(block) || !file_->ReadAt(at, chunk).ok()) {
        env_.bad_blocks_[path_].insert(block);
        std::ranges::fill(chunk, kFiller);
      }
      done += chunk.size();
    }
    return out.size();
  }

 private:
  bool IsBad(uint64_t block) const {
    const auto blocks = env_.bad_blocks_.find(path_);
    return blocks != env_.bad_blocks_.end() && blocks->second.contains(block);
  }

  BadSectorEnv& env_;
  const std::string path_;
  const std::unique_ptr<File> file_;
  const uint64_t size_;
};

StatusOr<std::unique_ptr<File>> BadSectorEnv::Open(const std::string& path, OpenMode mode,
                                                   uint32_t permissions) {
  if (mode != OpenMode::kRead) return Refuse();
  ASSIGN_OR_RETURN(std::unique_ptr<File> file, env_.Open(path, mode, permissions));
  ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  return std::make_unique<Reader>(*this, path, std::move(file), size);
}

}  // namespace kvorum::utl

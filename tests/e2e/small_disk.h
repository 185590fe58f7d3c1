#pragma once
// SmallDisk mounts a size-limited tmpfs or image file on a directory. The mount is in a private
// mount namespace that child processes inherit. Requires root.

#include <cstdint>
#include <string>
#include <vector>

namespace kvorum::e2e {

class SmallDisk {
 public:
  // A file system on a loop device.
  struct Image {
    std::string type;  // created by mkfs.<type>
    uint64_t bytes = 0;
    int sector_bytes = 512;
    std::vector<std::string> mkfs_args = {};
  };

  // Creates `path` and mounts on it. `type` is "tmpfs" or "ramfs". A size of 0 means unlimited.
  SmallDisk(std::string path, uint64_t bytes, const std::string& type = "tmpfs");
  // The image file is created next to `path`.
  SmallDisk(std::string path, const Image& image);
  ~SmallDisk();
  SmallDisk(const SmallDisk&) = delete;

  // Returns false if mounting is not permitted on this host.
  bool mounted() const { return mounted_; }
  uint64_t FreeBytes() const;
  // Fills the disk until only `bytes` are free.
  void LeaveFree(uint64_t bytes);
  // Writes until the file system refuses, even if it reports free space inexactly.
  void Fill();
  // Releases the space used by LeaveFree and Fill.
  void Clear();

 private:
  std::string Ballast() const { return path_ + "/ballast"; }

  const std::string path_;
  bool mounted_ = false;
};

}  // namespace kvorum::e2e

#pragma once
// SmallDisk: a disk of so many bytes for one directory: a tmpfs or an image file, in a mount
// namespace of this process's own, which those that it starts share. One has to be root for it.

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

  // Over `path`, which is made. `type` is "tmpfs" or "ramfs"; a size of 0 means unlimited.
  SmallDisk(std::string path, uint64_t bytes, const std::string& type = "tmpfs");
  // The image file is created next to `path`.
  SmallDisk(std::string path, const Image& image);
  ~SmallDisk();
  SmallDisk(const SmallDisk&) = delete;

  // False: not allowed here.
  bool mounted() const { return mounted_; }
  uint64_t FreeBytes() const;
  // Fills it up, but for so many.
  void LeaveFree(uint64_t bytes);
  // Writes until the file system refuses, even if it reports free space inexactly.
  void Fill();
  // Takes that back.
  void Clear();

 private:
  std::string Ballast() const { return path_ + "/ballast"; }

  const std::string path_;
  bool mounted_ = false;
};

}  // namespace kvorum::e2e

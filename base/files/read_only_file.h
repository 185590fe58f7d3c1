#pragma once
// The base of a File that implements only ReadAt and Size.

#include "base/files/env.h"

namespace kvorum {

class ReadOnlyFile : public File {
 public:
  Status WriteAt(uint64_t, std::string_view) final { return Refuse(); }
  Status WriteAt(uint64_t, std::span<const std::string_view>) final { return Refuse(); }
  Status Truncate(uint64_t) final { return Refuse(); }
  Status Preallocate(uint64_t) final { return Refuse(); }
  Status SyncData() final { return Refuse(); }
  Status Sync() final { return Refuse(); }
  Status TryLock() final { return Refuse(); }
  Status Unlock() final { return Refuse(); }
  Status Close() final { return absl::OkStatus(); }

 private:
  static Status Refuse() { return absl::InternalError("the file is read-only"); }
};

}  // namespace kvorum

#pragma once
// AuditCheck raises kAuditFailing while the audit log's disk is stalled or full, or its last write
// has failed. Not thread-safe.

#include <cstdint>
#include <string>
#include <utility>

#include "base/status.h"
#include "base/types.h"
#include "server/conditions.h"

namespace kvorum::audit {

class AuditCheck {
 public:
  // The disk counts as full below this much free space.
  static constexpr uint64_t kFreeBytesMin = 64 << 10;
  // In strict mode nothing retries a failed write until the next request. A no-space error is
  // therefore forgotten after this many samples without another one, if the disk was full and
  // no longer is. An exceeded quota shows in neither bytes nor inodes, so that error persists.
  static constexpr int kNoSpaceSamples = 20;

  struct Observation {
    bool stalled = false;
    uint64_t free_bytes = 0;
    bool out_of_inodes = false;
    Status error;           // The writer's last error, unless it has written a record since.
    uint64_t failures = 0;  // The number of the writer's errors so far.
  };

  // `conditions` must outlive this.
  AuditCheck(server::Conditions& conditions, MemberId self, std::string path)
      : conditions_(conditions), self_(self), path_(std::move(path)) {}

  void Sample(const Observation& observed);

 private:
  // Returns the condition's detail, or "" if the log can be written.
  std::string Problem(const Observation& observed) const;

  server::Conditions& conditions_;
  const MemberId self_;
  const std::string path_;
  uint64_t failures_ = 0;
  int samples_since_failure_ = 0;
  bool was_full_ = false;  // The disk has lacked space or inodes since the last successful write.
  std::string problem_;
};

}  // namespace kvorum::audit

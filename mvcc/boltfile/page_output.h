#pragma once
// PageOutput writes nodes as consecutive pages of a bbolt file. Internal to the writer.

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "base/status.h"
#include "mvcc/boltfile/format.h"

namespace kvorum::mvcc::boltfile {

// Receives the next bytes of the file. The view is valid only during the call.
using Sink = std::function<Status(std::string_view)>;

// The page size of every file written here, which matches the hosts that etcd runs on.
inline constexpr size_t kPageBytes = 4096;

// Not thread-safe.
class PageOutput {
 public:
  // With a null sink, pages are only counted. A node that would extend the file beyond `pages_max`
  // is rejected before any of it is written. The first node gets the page ID `first`.
  PageOutput(Sink sink, uint64_t pages_max, PageId first = 0)
      : sink_(std::move(sink)), pages_max_(pages_max), next_(first) {}

  // Returns the page ID of the next node.
  PageId next() const { return next_; }
  // Writes a node: the header, `chunks`, and zero padding to a page boundary. Returns its page ID.
  StatusOr<PageId> Write(uint16_t flags, size_t count, std::span<const std::string_view> chunks);

 private:
  const Sink sink_;
  const uint64_t pages_max_;
  PageId next_;
  std::string page_;
};

}  // namespace kvorum::mvcc::boltfile

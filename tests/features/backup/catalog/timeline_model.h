#pragma once
// Builds timelines of empty objects, and computes their chains by brute force.

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include "base/random.h"
#include "features/backup/catalog/catalog.h"
#include "tests/testing/memory_object_store.h"

namespace kvorum::backup {

inline const std::string kTimeline = "20261228T012014Z-9f3c02ab";
using Call = MemoryObjectStore::Call;

inline Timestamp At(uint64_t millis) { return Timestamp(std::chrono::milliseconds(millis)); }

class TimelineModel {
 public:
  void AddRaw(const std::string& path) {
    absl::MutexLock lock(&bucket_->mutex);
    bucket_->objects[path];
  }
  // The revision of an object is its last index.
  BaseName AddBase(uint64_t index, uint64_t millis) {
    return Add(BaseName{Index(index), Revision(index), At(millis)});
  }
  SegmentName AddSegment(uint64_t first, uint64_t last, uint64_t millis) {
    return Add(SegmentName{Index(first), Index(last), Revision(last), At(millis)});
  }
  CheckpointName AddCheckpoint(uint64_t revision, uint64_t millis) {
    return Add(CheckpointName{Revision(revision), At(millis)});
  }
  GapName AddGap(uint64_t first, uint64_t last, uint64_t millis) {
    return Add(GapName{Index(first), Index(last), At(millis)});
  }

  // Adds a history with overlaps, gaps and indexes next to block boundaries. Entry i is applied at
  // time i, and each recorded time is the same or later. Returns the time of the last entry.
  uint64_t AddRandomHistory(Random& random) {
    const auto length = [&]() -> uint64_t {
      return random.Uniform(3) == 0 ? kMaxSegmentEntries - random.Uniform(3)
                                    : 1 + random.Uniform(4);
    };
    const auto after = [&](uint64_t index) { return index + random.Uniform(2) * length(); };
    uint64_t end = 1 + random.Uniform(3);
    for (uint64_t steps = random.Uniform(30); steps > 0; --steps) {
      uint64_t last = end + length();
      if (random.Uniform(3) == 0) {
        last = std::max(end + 1, last / kBlockEntries * kBlockEntries + random.Uniform(3)) - 1;
        last = std::clamp(last, end + 1, end + kMaxSegmentEntries);
      }
      if (random.Uniform(6) != 0) {
        AddSegment(end + 1, last, after(last));
      } else if (random.Uniform(3) != 0) {
        AddGap(end + 1, last, after(last));
      }
      if (random.Uniform(3) == 0) {
        AddSegment(last + 1 - std::min(last, length()), last, after(last));
      }
      while (random.Uniform(4) == 0) {
        const uint64_t index = last - 1 + random.Uniform(3);
        AddBase(index, after(index));
        AddCheckpoint(index, after(index));
      }
      end = last;
    }
    return end;
  }

  const std::shared_ptr<MemoryBucket>& bucket() const { return bucket_; }

  template <typename Name>
  bool Has(const Name& name) const {
    return bucket_->Objects().contains(name.Path(kTimeline));
  }

  // Returns the stored objects of one kind, in the order of their paths.
  template <typename Name>
  std::vector<Name> All() const {
    std::vector<Name> names;
    for (const auto& [path, bytes] : bucket_->Objects()) {
      const auto name = Name::Parse(path.substr(path.rfind('/') + 1));
      if (name && name->Path(kTimeline) == path) names.push_back(*name);
    }
    return names;
  }

  // Returns the chain of `base`, without later base snapshots.
  static Chain Follow(const BaseName& base, const std::vector<SegmentName>& segments) {
    Chain chain = {{base}, base.index, base.revision, base.time};
    for (Index before = Index(UINT64_MAX); before != chain.last;) {
      before = chain.last;
      for (const SegmentName& segment : segments) {
        if (segment.last <= base.index || segment.first > chain.last + 1) continue;
        chain.last = std::max(chain.last, segment.last);
        chain.revision = std::max(chain.revision, segment.revision);
        chain.time = std::max(chain.time, segment.time);
      }
    }
    return chain;
  }

  std::vector<Chain> Chains() const {
    const std::vector<SegmentName> segments = All<SegmentName>();
    std::vector<Chain> chains;
    for (const BaseName& base : All<BaseName>()) {
      if (chains.empty() || chains.back().last < base.index) {
        chains.push_back(Follow(base, segments));
      } else {
        chains.back().bases.push_back(base);
        chains.back().time = std::max(chains.back().time, base.time);
      }
    }
    return chains;
  }

 private:
  template <typename Name>
  Name Add(Name name) {
    name.upload.random = ++uploads_;
    AddRaw(name.Path(kTimeline));
    return name;
  }

  const std::shared_ptr<MemoryBucket> bucket_ = std::make_shared<MemoryBucket>();
  uint64_t uploads_ = 0;
};

inline bool operator==(const Chain& a, const Chain& b) {
  return std::tie(a.bases, a.last, a.revision, a.time) ==
         std::tie(b.bases, b.last, b.revision, b.time);
}

}  // namespace kvorum::backup

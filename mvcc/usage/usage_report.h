#pragma once
// UsageReport turns the footprints of keys into a UsageResponse. It keeps only the largest prefixes
// and keys, so its memory does not depend on the number of keys.
//
// A child prefix extends its parent up to and including the next separator. A separator directly
// after the parent does not count, so "/registry/" is a child of "", and "/registry/pods/" is a
// child of both "/registry" and "/registry/".

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "mvcc/usage/key_footprint.h"
#include "proto/usage.pb.h"

namespace kvorum::mvcc {

// Longer keys are truncated in a report, and longer prefixes are not listed.
inline constexpr size_t kMaxUsageNameBytes = 1024;

// Fills in the defaults of `request`. Returns InvalidArgument if a field is out of range.
Status NormalizeUsageRequest(kvorumpb::UsageRequest* request);

class UsageReport {
 public:
  // REQUIRES: NormalizeUsageRequest has accepted `request`.
  explicit UsageReport(const kvorumpb::UsageRequest& request);

  // REQUIRES: `key` is under the requested prefix, and greater than all keys added before.
  void Add(std::string_view key, const KeyFootprint& footprint);
  // Sets `total` and the rankings of keys. No other call may follow.
  void Finish(kvorumpb::UsageResponse* response);

 private:
  // A prefix or a key.
  struct Item {
    int64_t score = 0;
    std::string name;
    KeyFootprint footprint;
    int64_t children = 0;
  };

  // Keeps the items with the highest scores. Among equal scores, the lower name ranks first.
  class Ranking {
   public:
    explicit Ranking(size_t capacity) : capacity_(capacity) {}
    void Offer(int64_t score, std::string_view name, const KeyFootprint& footprint,
               int64_t children = 0);
    // Removes and returns the items, best first.
    std::vector<Item> Take();

   private:
    static bool RanksBefore(const Item& a, const Item& b);

    const size_t capacity_;
    std::vector<Item> heap_;  // The worst item is at the front.
  };

  // A prefix of the last key. Its footprint does not include the next level yet.
  struct Level {
    size_t length = 0;
    KeyFootprint footprint;
    int64_t children = 0;
  };

  // Returns the length of the child of key[0, parent_length) that holds `key`, or 0 if none does.
  size_t ChildLength(std::string_view key, size_t parent_length) const;
  void CloseLevel();
  void FillTree(kvorumpb::PrefixUsage* root);

  const size_t depth_;
  const char separator_;
  std::vector<Level> levels_;  // The first level is the requested prefix.
  std::string path_;           // The prefix of the last level.
  Ranking prefixes_;
  Ranking largest_;
  Ranking most_revised_;
};

}  // namespace kvorum::mvcc

#pragma once
// The building blocks of FaultEnv: a file and a directory between two syncs. Each keeps a current
// image, a durable image that survives a power loss, and the ordered changes that turn the durable
// image into the current one. Not thread-safe.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "tests/testing/sparse_image.h"

namespace kvorum {

// Selects which unsynced changes survive a power loss.
enum class Unsynced {
  kLost,         // No change survives.
  kPrefixKept,   // A random prefix of the changes survives, and may end inside a write.
  kSectorsKept,  // A random subset of each write's 512-byte sectors survives, in any order.
};

class UnsyncedFile {
 public:
  static constexpr uint64_t kSectorBytes = 512;

  uint64_t size() const { return current_.size(); }
  size_t Read(uint64_t offset, std::span<char> out) const { return current_.Read(offset, out); }
  void Write(uint64_t offset, std::string_view bytes);
  void Resize(uint64_t size);

  void Sync();
  // Simulates a failed writeback as the kernel handles it: the pages stay readable but are marked
  // clean, so a later successful Sync does not make them durable.
  void FailSync();
  void LosePower(Unsynced unsynced, Random* random);

  // The contents if all unsynced changes are lost.
  std::string DurableContents() const;
  // Returns the approximate memory usage.
  uint64_t allocated_bytes() const;

 private:
  struct Change {
    uint64_t offset = 0;
    std::string bytes;
    std::optional<uint64_t> resized_to;  // If set, the change is a resize, not a write.
  };

  void Forget();
  void KeepPrefix(Random* random);
  void KeepSectors(Random* random);

  SparseImage current_;
  SparseImage durable_;
  std::vector<Change> changes_;      // since the last sync, oldest first
  std::set<uint64_t> dirty_pages_;   // Pages in which current_ and durable_ may differ.
  uint64_t shrunk_to_ = UINT64_MAX;  // All pages beyond this size may also differ.
};

// A directory whose entries are shared pointers to the file system's nodes.
template <typename Node>
class UnsyncedDirectory {
 public:
  using Entries = std::map<std::string, std::shared_ptr<Node>, std::less<>>;
  // One atomic change. Each pair binds a name to a node, or removes the name if the node is null.
  using Change = std::vector<std::pair<std::string, std::shared_ptr<Node>>>;

  const Entries& current() const { return current_; }
  const Entries& durable() const { return durable_; }
  std::shared_ptr<Node> Find(std::string_view name) const {
    const auto it = current_.find(name);
    return it == current_.end() ? nullptr : it->second;
  }

  void Apply(Change change) {
    ApplyTo(&current_, change);
    changes_.push_back(std::move(change));
  }
  void Sync() {
    for (const Change& change : changes_) ApplyTo(&durable_, change);
    changes_.clear();
  }
  void FailSync() { changes_.clear(); }
  // Directory entries have no sectors, so kSectorsKept also keeps a prefix. A journaling file
  // system never reorders changes within a directory.
  void LosePower(Unsynced unsynced, Random* random) {
    if (unsynced != Unsynced::kLost) {
      const uint64_t kept = random->Uniform(changes_.size() + 1);
      for (uint64_t i = 0; i < kept; ++i) ApplyTo(&durable_, changes_[i]);
    }
    changes_.clear();
    current_ = durable_;
  }

 private:
  static void ApplyTo(Entries* entries, const Change& change) {
    for (const auto& [name, node] : change) {
      if (node == nullptr) {
        entries->erase(name);
      } else {
        (*entries)[name] = node;
      }
    }
  }

  Entries current_;
  Entries durable_;
  std::vector<Change> changes_;  // since the last sync, oldest first
};

}  // namespace kvorum

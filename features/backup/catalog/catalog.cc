#include "features/backup/catalog/catalog.h"

#include <algorithm>
#include <queue>
#include <span>
#include <tuple>
#include <utility>

#include "base/strings.h"
#include "features/backup/format/layout.h"

namespace kvorum::backup {
namespace {

template <typename Name, auto Parse = Name::Parse>
StatusOr<std::vector<Name>> ListNames(ObjectStore& store, const std::string& directory,
                                      const std::string& after = "") {
  ASSIGN_OR_RETURN(const std::vector<ListedObject> children, store.List(directory, after));
  std::vector<Name> names;
  for (const ListedObject& child : children) {
    const std::optional<Name> name = Parse(child.name);
    if (name && !child.is_directory) names.push_back(*name);
  }
  return names;
}

// Returns the blocks that can hold a segment whose last index is at least `from`, in order.
StatusOr<std::vector<Index>> ListBlocks(ObjectStore& store, const std::string& timeline,
                                        Index from) {
  ASSIGN_OR_RETURN(const std::vector<ListedObject> children,
                   store.List(LogDirectory(timeline), ListingStart(BlockOf(from))));
  std::vector<Index> blocks;
  for (const ListedObject& child : children) {
    const std::optional<Index> block = ParseBlock(child.name);
    if (block && child.is_directory) blocks.push_back(*block);
  }
  return blocks;
}

// Returns the segments of `block` whose last index is at least `from`, ordered by it.
StatusOr<std::vector<SegmentName>> ListBlock(ObjectStore& store, const std::string& timeline,
                                             Index block, Index from) {
  ASSIGN_OR_RETURN(
      std::vector<SegmentName> segments,
      ListNames<SegmentName>(store, BlockDirectory(timeline, block), ListingStart(from)));
  // A segment in the wrong directory cannot be found by its Path.
  std::erase_if(segments, [&](const SegmentName& name) { return BlockOf(name.last) != block; });
  return segments;
}

// Merges the blocks, which are ordered by last index, into the order of the first index. It holds
// the names of at most two blocks.
class BlockMerger final : public SegmentCursor {
 public:
  BlockMerger(ObjectStore& store, std::string timeline, Index from)
      : store_(store), timeline_(std::move(timeline)), from_(from) {}

  StatusOr<std::optional<SegmentName>> Next() override {
    if (!blocks_) {
      ASSIGN_OR_RETURN(blocks_, ListBlocks(store_, timeline_, from_));
    }
    for (; next_block_ < blocks_->size(); ++next_block_) {
      const Index block = (*blocks_)[next_block_];
      // The segments of this block and of later blocks start after block - kMaxSegmentEntries.
      if (!listed_.empty() && listed_.top().first + kMaxSegmentEntries <= block) break;
      ASSIGN_OR_RETURN(const auto segments, ListBlock(store_, timeline_, block, from_));
      for (const SegmentName& segment : segments) listed_.push(segment);
    }
    if (listed_.empty()) return std::nullopt;
    const SegmentName segment = listed_.top();
    listed_.pop();
    return segment;
  }

 private:
  struct StartsLater {
    bool operator()(const SegmentName& a, const SegmentName& b) const {
      return std::tie(a.first, a.last, a.time, a.upload.member, a.upload.random) >
             std::tie(b.first, b.last, b.time, b.upload.member, b.upload.random);
    }
  };

  ObjectStore& store_;
  const std::string timeline_;
  const Index from_;
  std::optional<std::vector<Index>> blocks_;
  size_t next_block_ = 0;
  std::priority_queue<SegmentName, std::vector<SegmentName>, StartsLater> listed_;
};

void ExtendChain(Index last, Revision revision, Timestamp at, Chain* chain) {
  chain->last = std::max(chain->last, last);
  chain->revision = std::max(chain->revision, revision);
  chain->time = std::max(chain->time, at);
}

// Returns the chains that `bases` form, in one pass over the segments. REQUIRES: `bases` is ordered
// by index and not empty.
StatusOr<std::vector<Chain>> BuildChains(ObjectStore& store, const std::string& timeline,
                                         std::span<const BaseName> bases) {
  BlockMerger cursor(store, timeline, bases.front().index + 1);
  ASSIGN_OR_RETURN(std::optional<SegmentName> segment, cursor.Next());
  std::vector<Chain> chains;
  for (const BaseName& base : bases) {
    if (chains.empty() || base.index > chains.back().last) chains.emplace_back();
    Chain& chain = chains.back();
    chain.bases.push_back(base);
    ExtendChain(base.index, base.revision, base.time, &chain);
    while (segment && segment->first <= chain.last + 1) {
      if (segment->last > chain.bases.front().index) {
        ExtendChain(segment->last, segment->revision, segment->time, &chain);
      }
      ASSIGN_OR_RETURN(segment, cursor.Next());
    }
  }
  return chains;
}

// Returns false only if `directory` provably holds nothing but directories and hidden files, such
// as the folder marker ".keep".
StatusOr<bool> HoldsObjects(ObjectStore& store, const std::string& directory, int levels = 4) {
  if (levels == 0) return true;
  const StatusOr<std::vector<ListedObject>> children = store.List(directory, "");
  if (absl::IsPermissionDenied(children.status())) return true;
  RETURN_IF_ERROR(children.status());
  for (const ListedObject& child : *children) {
    if (child.name.starts_with('.')) continue;
    if (!child.is_directory) return true;
    StatusOr<bool> holds = HoldsObjects(store, StrCat(directory, "/", child.name), levels - 1);
    if (holds.value_or(true)) return holds;
  }
  return false;
}

}  // namespace

StatusOr<std::vector<std::string>> ListTimelines(ObjectStore& store, const std::string& unchecked) {
  ASSIGN_OR_RETURN(const std::vector<ListedObject> children,
                   store.List(std::string(kLayoutDirectory), ""));
  std::vector<std::string> timelines;
  for (const ListedObject& child : children) {
    if (!child.is_directory || !TimelineStart(child.name)) continue;
    const std::string path = StrCat(kLayoutDirectory, "/", child.name);
    ASSIGN_OR_RETURN(const bool exists, child.name <= unchecked ? true : HoldsObjects(store, path));
    if (exists) timelines.push_back(child.name);
  }
  if (!timelines.empty()) return timelines;

  ASSIGN_OR_RETURN(const std::vector<ListedObject> layouts, store.List("", ""));
  for (const ListedObject& layout : layouts) {
    if (!layout.is_directory || ParseLayoutDirectory(layout.name).value_or(0) <= kLayout) continue;
    ASSIGN_OR_RETURN(const bool exists, HoldsObjects(store, layout.name));
    if (exists) {
      return absl::UnimplementedError(
          StrCat("the backup has the newer layout ", layout.name, "; upgrade kvorum to use it"));
    }
  }
  return timelines;
}

StatusOr<std::vector<BaseName>> ListBases(ObjectStore& store, const std::string& timeline) {
  return ListNames<BaseName>(store, BaseDirectory(timeline));
}

StatusOr<std::vector<BaseName>> ListRestorePoints(ObjectStore& store, const std::string& timeline) {
  return ListNames<BaseName, BaseName::ParseRestorePoint>(store, RestorePointDirectory(timeline));
}

StatusOr<std::vector<CheckpointName>> ListCheckpoints(ObjectStore& store,
                                                      const std::string& timeline) {
  return ListNames<CheckpointName>(store, CheckpointDirectory(timeline));
}

StatusOr<std::vector<GapName>> ListGaps(ObjectStore& store, const std::string& timeline) {
  return ListNames<GapName>(store, GapDirectory(timeline));
}

StatusOr<std::vector<TimeDoubtName>> ListTimeDoubts(ObjectStore& store,
                                                    const std::string& timeline) {
  return ListNames<TimeDoubtName>(store, TimeDoubtDirectory(timeline));
}

StatusOr<std::vector<BaseName>> ListAnchors(ObjectStore& store, const std::string& timeline) {
  return ListNames<BaseName>(store, AnchorDirectory(timeline));
}

StatusOr<std::vector<NoticeName>> ListNotices(ObjectStore& store, const std::string& timeline) {
  return ListNames<NoticeName>(store, NoticeDirectory(timeline));
}

StatusOr<std::map<std::string, std::string>> ListKeyChanges(ObjectStore& store) {
  ASSIGN_OR_RETURN(const auto records, store.List(kKeyChangeDirectory, ""));
  std::map<std::string, std::string> changes;
  for (const ListedObject& record : records) {
    const size_t dash = record.name.find('-');
    if (dash == std::string::npos) continue;
    changes.emplace(record.name.substr(0, dash), record.name.substr(dash + 1));
  }
  return changes;
}

StatusOr<std::vector<SegmentName>> ListSegmentsNear(ObjectStore& store, const std::string& timeline,
                                                    Index from, Index to) {
  std::vector<SegmentName> all;
  for (Index block = BlockOf(from); block <= to; block = block + kBlockEntries) {
    ASSIGN_OR_RETURN(const auto segments, ListBlock(store, timeline, block, from));
    all.insert(all.end(), segments.begin(), segments.end());
  }
  return all;
}

StatusOr<std::vector<SegmentName>> ListNewestSegments(ObjectStore& store,
                                                      const std::string& timeline, Index from,
                                                      size_t limit) {
  ASSIGN_OR_RETURN(std::vector<Index> blocks, ListBlocks(store, timeline, from));
  std::vector<SegmentName> newest;
  for (; !blocks.empty() && newest.size() < limit; blocks.pop_back()) {
    ASSIGN_OR_RETURN(auto segments, ListBlock(store, timeline, blocks.back(), from));
    for (; !segments.empty() && newest.size() < limit; segments.pop_back()) {
      newest.push_back(segments.back());
    }
  }
  std::ranges::reverse(newest);
  return newest;
}

std::unique_ptr<SegmentCursor> SegmentCursor::New(ObjectStore& store, std::string timeline,
                                                  Index from) {
  return std::make_unique<BlockMerger>(store, std::move(timeline), from);
}

StatusOr<std::vector<Chain>> ListChains(ObjectStore& store, const std::string& timeline) {
  ASSIGN_OR_RETURN(const std::vector<BaseName> bases, ListBases(store, timeline));
  if (bases.empty()) return std::vector<Chain>();
  return BuildChains(store, timeline, bases);
}

StatusOr<Chain> FollowChain(ObjectStore& store, const std::string& timeline, const BaseName& base) {
  ASSIGN_OR_RETURN(std::vector<Chain> chains, BuildChains(store, timeline, {&base, 1}));
  return std::move(chains.front());
}

}  // namespace kvorum::backup

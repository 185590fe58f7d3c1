#include "server/corruption/compact_hash_checker.h"

#include <algorithm>
#include <map>

#include "base/log/log.h"
#include "base/strings.h"
#include "server/corruption/conclusive_hash.h"

namespace kvorum::server {

using mvcc::CompactionHash;

TimePoint CompactHashChecker::Step(TimePoint now) {
  if (requesting_) {
    // RunSoon will wake us.
    if (!responded_.load(std::memory_order_acquire)) return TimePoint::max();
    requesting_ = false;
    const CompactionHash& own = unchecked_[checked_at_++];
    return Compare(own, std::exchange(responses_, {})) ? End(now) : QueryNext(now);
  }
  if (!round_at_) return NextRound(now);
  if (now < *round_at_) return *round_at_;
  return deps_.leads() ? Begin(now) : NextRound(now);
}

TimePoint CompactHashChecker::NextRound(TimePoint now) {
  round_at_ = now + deps_.interval;
  return *round_at_;
}

TimePoint CompactHashChecker::Begin(TimePoint now) {
  LOG_INFO("starting compact hash check", {"local-member-id", HexId(deps_.self)},
           {"timeout", deps_.timeout});
  unchecked_ = deps_.hashes();
  std::erase_if(unchecked_, [this](const auto& hash) { return hash.revision <= latest_checked_; });
  std::reverse(unchecked_.begin(), unchecked_.end());
  checked_at_ = 0;
  return QueryNext(now);
}

TimePoint CompactHashChecker::QueryNext(TimePoint now) {
  if (deps_.peers == nullptr) checked_at_ = unchecked_.size();
  if (checked_at_ == unchecked_.size()) return End(now);
  requesting_ = true;
  responded_.store(false, std::memory_order_relaxed);
  deps_.peers->Query(unchecked_[checked_at_].revision, [this](std::vector<PeerHash> responses) {
    responses_ = std::move(responses);
    responded_.store(true, std::memory_order_release);
    RunSoon();
  });
  return TimePoint::max();
}

TimePoint CompactHashChecker::End(TimePoint now) {
  LOG_INFO("finished compaction hash check", {"number-of-hashes-checked", checked_at_});
  return NextRound(now);
}

// ---- Comparing the responses --------------------------------------------------------------------

namespace {

using MembersByHash = std::map<uint32_t, std::vector<MemberId>>;

// Returns the reason why a peer's hash cannot be compared, or an empty string if it can.
std::string SkipReason(const CompactionHash& own, const PeerHash& peer) {
  if (!peer.hash) return "no response";
  if (peer.hash->compacted != own.compacted) {
    return StrCat("the peer's CompactRevision ", peer.hash->compacted.value(),
                  " doesn't match leader's CompactRevision ", own.compacted.value());
  }
  if (peer.hash->hash == own.hash || IsConclusive(own)) return "";
  return "no key exists at the revision, so the hash depends on the progress of the compaction";
}

std::string HexIds(const std::vector<MemberId>& ids) {
  std::string text;
  for (const MemberId id : ids) StrAppend(&text, text.empty() ? "" : ",", HexId(id));
  return text;
}

// Removes the hash that a majority of `members` share. Returns false if there is no such hash.
bool TakeMajority(size_t members, MembersByHash* by_hash) {
  return std::erase_if(*by_hash,
                       [&](const auto& entry) { return entry.second.size() > members / 2; }) > 0;
}

void LogMismatch(MemberId self, const CompactionHash& own, uint32_t hash,
                 const std::vector<MemberId>& ids, bool majority) {
  LOG_ERROR("Detected compaction hash mismatch", {"leader-id", HexId(self)},
            {"leader-revision", own.revision.value()},
            {"leader-compact-revision", own.compacted.value()}, {"leader-hash", own.hash},
            {"peer-hash", hash}, {"peer-ids", HexIds(ids)}, {"quorum-exist", majority});
}

}  // namespace

bool CompactHashChecker::Compare(const CompactionHash& own,
                                 const std::vector<PeerHash>& responses) {
  if (responses.empty()) return false;
  MembersByHash by_hash = {{own.hash, {deps_.self}}};
  size_t compared = 0;
  for (const PeerHash& peer : responses) {
    if (const std::string reason = SkipReason(own, peer); !reason.empty()) {
      LOG_WARN("Skipped peer's hash", {"number-of-peers", responses.size()},
               {"leader-id", HexId(deps_.self)}, {"peer-id", HexId(peer.id)}, {"reason", reason});
      continue;
    }
    ++compared;
    by_hash[peer.hash->hash].push_back(peer.id);
  }
  if (by_hash.size() == 1) return OnEqual(own, compared, responses.size());
  const bool majority = TakeMajority(responses.size() + 1, &by_hash);
  if (!majority) {
    LOG_ERROR(
        "Detected compaction hash mismatch but cannot identify the corrupted members, so "
        "intentionally set the memberID as 0",
        {"leader-id", HexId(deps_.self)}, {"leader-revision", own.revision.value()},
        {"leader-compact-revision", own.compacted.value()}, {"leader-hash", own.hash});
    deps_.raise_corrupt(MemberId(0));
  }
  for (const auto& [hash, ids] : by_hash) {
    LogMismatch(deps_.self, own, hash, ids, majority);
    if (majority) std::for_each(ids.begin(), ids.end(), deps_.raise_corrupt);
  }
  return true;
}

bool CompactHashChecker::OnEqual(const CompactionHash& own, size_t compared, size_t peers) {
  if (compared < peers) {
    LOG_WARN("skipped revision in compaction hash check; was not able to check all peers",
             {"number-of-peers-checked", compared}, {"number-of-peers", peers},
             {"revision", own.revision.value()}, {"compactRevision", own.compacted.value()});
    return false;
  }
  LOG_INFO("successfully checked hash on whole cluster", {"number-of-peers-checked", compared},
           {"revision", own.revision.value()}, {"compactRevision", own.compacted.value()});
  latest_checked_ = std::max(latest_checked_, own.revision);
  return true;
}

}  // namespace kvorum::server

#include "server/corruption/initial_check.h"

#include <vector>

#include "base/log/log.h"
#include "base/threads/worker_pool.h"
#include "server/corruption/conclusive_hash.h"
#include "server/error_text.h"

namespace kvorum::server {
namespace {

using Response = peer::Response<peer::HashKvResult>;

// Returns etcd's log message for a peer that could not provide a hash.
std::string_view ReasonOf(Error error) {
  switch (error) {
    case Error::kFutureRevision:
      return "cannot fetch hash from slow remote peer";
    case Error::kCompacted:
      return "cannot fetch hash from remote peer; local member is behind";
    case Error::kClusterIdMismatch:
      return "cluster ID mismatch";
    default:
      return "failed hash kv request";
  }
}

void LogUnanswered(MemberId self, const mvcc::HashKvResult& own, const MemberInfo& peer,
                   Error error) {
  LOG_WARN(ReasonOf(error), {"local-member-id", HexId(self)},
           {"local-member-revision", own.hashed.value()},
           {"local-member-compact-revision", own.compacted.value()},
           {"local-member-hash", own.hash}, {"remote-peer-id", HexId(peer.id)},
           {"remote-peer-endpoints", peer.peer_urls}, {"error", TextOf(error)});
}

void LogDifference(std::string_view what, MemberId self, const mvcc::HashKvResult& own,
                   const MemberInfo& peer, const peer::HashKvResult& theirs) {
  LOG_WARN(what, {"local-member-id", HexId(self)}, {"local-member-revision", own.hashed.value()},
           {"local-member-compact-revision", own.compacted.value()},
           {"local-member-hash", own.hash}, {"remote-peer-id", HexId(peer.id)},
           {"remote-peer-endpoints", peer.peer_urls}, {"remote-peer-revision", theirs.revision},
           {"remote-peer-compact-revision", theirs.compact_revision},
           {"remote-peer-hash", theirs.hash});
}

// Returns true if the response proves that the two members' data differ.
bool Differs(MemberId self, const mvcc::HashKvResult& own, const MemberInfo& peer,
             const Response& response) {
  if (response.error != Error::kOk) {
    LogUnanswered(self, own, peer, response.error);
    return false;
  }
  if (response.value.hash == own.hash) return false;
  const bool comparable = response.value.compact_revision == own.compacted.value();
  LogDifference(comparable ? "found different hash values from remote peer"
                           : "found different compact revision values from remote peer",
                self, own, peer, response.value);
  return comparable;
}

// Queries all peers in parallel. Members that start together do not respond to each other yet, so
// sequential requests would add up their timeouts.
std::vector<Response> QueryAll(const std::vector<MemberInfo>& others, Peers& peers,
                               Revision revision, Duration timeout) {
  std::vector<Response> responses(others.size(), Response{.error = Error::kTimeout, .value = {}});
  WorkerPool threads;
  threads.Start(others.size());
  for (size_t i = 0; i < others.size(); ++i) {
    const bool queued = threads.Run(
        [&, i] { responses[i] = peers.QueryHashKv(others[i].peer_urls, revision, timeout); });
    // The queue is full, which takes an unrealistic number of members. The rest count as timed out.
    if (!queued) break;
  }
  threads.Stop();
  return responses;
}

}  // namespace

Status InitialCheck(const mvcc::Store& store, const Membership& membership, Peers* peers,
                    Duration timeout) {
  const MemberId self = membership.self();
  LOG_INFO("starting initial corruption check", {"local-member-id", HexId(self)},
           {"timeout", timeout});
  const StatusOr<mvcc::HashKvResult> own = store.HashKv(Revision(0));
  RETURN_IF_ERROR(own.status(), HexId(self) + " failed to fetch hash");
  std::vector<MemberInfo> others = membership.Members();
  std::erase_if(others, [&](const MemberInfo& m) { return m.id == self || peers == nullptr; });
  bool differs = false;
  if (!others.empty()) {
    const std::vector<Response> responses = QueryAll(others, *peers, own->hashed, timeout);
    for (size_t i = 0; i < others.size(); ++i)
      differs |= Differs(self, *own, others[i], responses[i]);
  }
  if (differs && !IsConclusive({own->hash, own->hashed, own->compacted, store.key_count() > 0})) {
    LOG_WARN("ignored different hash values; without keys, they depend on compaction progress",
             {"local-member-id", HexId(self)});
    return absl::OkStatus();
  }
  if (differs) return absl::DataLossError(HexId(self) + " found data inconsistency with peers");
  LOG_INFO("initial corruption checking passed; no corruption", {"local-member-id", HexId(self)});
  return absl::OkStatus();
}

}  // namespace kvorum::server

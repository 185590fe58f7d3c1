#include "server/corruption/member_hashes.h"

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <memory>
#include <utility>

#include "base/log/log.h"
#include "server/error_text.h"

namespace kvorum::server {
namespace {

// The state of one Query call, shared by the callbacks of its pending requests.
struct Round {
  absl::Mutex mutex;
  std::vector<PeerHash> responses ABSL_GUARDED_BY(mutex);
  size_t missing ABSL_GUARDED_BY(mutex) = 0;
  PeerHashes::OnResponses done;
};

void OnResponse(Round& round, MemberId id, const peer::Response<peer::HashKvResult>& response) {
  PeerHash hash{.id = id};
  if (response.error == Error::kOk) {
    hash.hash = {.hash = response.value.hash,
                 .revision = Revision(response.value.hash_revision),
                 .compacted = Revision(response.value.compact_revision)};
    hash.current = Revision(response.value.revision);
  } else {
    LOG_WARN("failed hash kv request", {"remote-peer-id", HexId(id)},
             {"error", TextOf(response.error)});
  }
  std::vector<PeerHash> all;
  {
    absl::MutexLock lock(&round.mutex);
    round.responses.push_back(std::move(hash));
    if (--round.missing > 0) return;
    all.swap(round.responses);
  }
  round.done(std::move(all));
}

}  // namespace

void MemberHashes::Query(Revision revision, OnResponses done) {
  std::vector<MemberInfo> others = membership_.Members();
  std::erase_if(others, [&](const MemberInfo& m) { return m.id == membership_.self(); });
  if (others.empty()) return done({});
  auto round = std::make_shared<Round>();
  round->done = std::move(done);
  {
    absl::MutexLock lock(&round->mutex);
    round->missing = others.size();
  }
  for (const MemberInfo& member : others) {
    peers_.HashKv(member.peer_urls, revision,
                  [round, id = member.id](const peer::Response<peer::HashKvResult>& response) {
                    OnResponse(*round, id, response);
                  });
  }
}

}  // namespace kvorum::server

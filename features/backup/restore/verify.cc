#include "features/backup/restore/verify.h"

#include <limits>
#include <memory>
#include <optional>
#include <vector>

#include "base/strings.h"
#include "features/backup/catalog/catalog.h"
#include "features/backup/restore/missing_entries.h"
#include "features/backup/restore/replay.h"
#include "features/backup/restore/reporting.h"
#include "features/backup/restore/snapshot_output.h"

namespace kvorum::backup {
namespace {

// Returns the chains to verify, oldest first.
StatusOr<std::vector<Chain>> ChainsInScope(const RestoreRequest& request, VerifyScope scope) {
  if (scope == VerifyScope::kAll) return ListChains(*request.store, request.timeline);
  ASSIGN_OR_RETURN(const std::vector<BaseName> bases, ListBases(*request.store, request.timeline));
  if (bases.empty()) return std::vector<Chain>();
  ASSIGN_OR_RETURN(const Chain chain, FollowChain(*request.store, request.timeline, bases.back()));
  return std::vector<Chain>{chain};
}

// Fails if a chain ends because objects were lost.
Status CheckChainEnds(const RestoreRequest& request, const std::vector<Chain>& chains) {
  for (size_t i = 0; i + 1 < chains.size(); ++i) {
    ASSIGN_OR_RETURN(const std::optional<MissingEntries> missing,
                     FindMissingEntries(*request.store, request.timeline, chains[i].last));
    if (!missing) continue;
    const std::string explanation = ExplainMissingEntries(request, *missing);
    if (missing->lost) return absl::DataLossError(explanation);
    ReportWarning(request, explanation);
  }
  return CheckChainIsLast(request, chains.back());
}

class ChainVerifier {
 public:
  // Reads the segments from the index `from` on.
  ChainVerifier(const RestoreRequest& request, Index from)
      : request_(request), log_(request, from, MergedLog::OnUnreadable::kFail), hashes_(request) {}

  StatusOr<Verified> Run(const std::vector<Chain>& chains, VerifyScope scope);

 private:
  Status VerifyChain(const Chain& chain);
  // Replaces the replica with one loaded from `base`. If the old one has reached the same index,
  // their key histories must be equal.
  Status Load(const BaseName& base);

  const RestoreRequest& request_;
  MergedLog log_;
  HashChecker hashes_;
  std::unique_ptr<Replica> replica_;
  Verified verified_;
};

Status ChainVerifier::Load(const BaseName& base) {
  std::optional<mvcc::HashKvResult> replayed;
  if (replica_ != nullptr && replica_->index() == base.index) {
    ASSIGN_OR_RETURN(replayed, replica_->store().HashKv(Revision(0)));
  }
  replica_.reset();
  ASSIGN_OR_RETURN(replica_, Replica::Load(request_, base));
  ++verified_.bases;
  if (!replayed) return absl::OkStatus();
  ASSIGN_OR_RETURN(const mvcc::HashKvResult loaded, replica_->store().HashKv(Revision(0)));
  if (loaded.hash == replayed->hash && loaded.current == replayed->current &&
      loaded.compacted == replayed->compacted) {
    return absl::OkStatus();
  }
  return absl::DataLossError(StrCat(base.Path(request_.timeline),
                                    " differs from the state that is replayed from ",
                                    verified_.end.base.Path(request_.timeline)));
}

Status ChainVerifier::VerifyChain(const Chain& chain) {
  for (size_t i = 0; i < chain.bases.size(); ++i) {
    const BaseName& base = chain.bases[i];
    RETURN_IF_ERROR(Load(base));
    RETURN_IF_ERROR(hashes_.SkipBefore(base.revision));
    const Index last = i + 1 < chain.bases.size() ? chain.bases[i + 1].index : chain.last;
    ASSIGN_OR_RETURN(verified_.end, Replay(request_, {.base = base, .last = last, .expected = last},
                                           log_, hashes_, *replica_));
  }
  return absl::OkStatus();
}

StatusOr<Verified> ChainVerifier::Run(const std::vector<Chain>& chains, VerifyScope scope) {
  const bool all = scope == VerifyScope::kAll;
  RETURN_IF_ERROR(hashes_.List(all ? Revision(0) : chains.front().bases.front().revision));
  for (const Chain& chain : chains) RETURN_IF_ERROR(VerifyChain(chain));
  RETURN_IF_ERROR(CheckExport(request_, replica_->store()));
  if (all) {
    RETURN_IF_ERROR(hashes_.SkipBefore(Revision(std::numeric_limits<int64_t>::max())));
    ASSIGN_OR_RETURN(const std::vector<GapName> gaps, ListGaps(*request_.store, request_.timeline));
    for (const GapName& gap : gaps) RETURN_IF_ERROR(ReadGapReason(request_, gap).status());
  }
  verified_.segments = log_.segments_read();
  return verified_;
}

}  // namespace

StatusOr<Verified> Verify(const RestoreRequest& request, VerifyScope scope) {
  ASSIGN_OR_RETURN(const auto recorded, ListCheckpoints(*request.store, request.timeline));
  ASSIGN_OR_RETURN(const std::vector<Chain> chains, ChainsInScope(request, scope));
  std::vector<BaseName> points;
  if (scope == VerifyScope::kAll) {
    ASSIGN_OR_RETURN(points, ListRestorePoints(*request.store, request.timeline));
  }
  if (chains.empty() && points.empty()) {
    return absl::NotFoundError(StrCat("timeline ", request.timeline, " has no base snapshot"));
  }
  if (!chains.empty()) RETURN_IF_ERROR(CheckChainEnds(request, chains));
  const Index from = scope == VerifyScope::kAll ? Index(0) : chains.front().bases.front().index;
  Verified verified;
  RETURN_IF_ERROR(InWorkDirectory(request, [&]() -> Status {
    if (chains.empty()) {
      ReportWarning(request, StrCat("timeline ", request.timeline, " has only restore points"));
      const BaseName& last = points.back();
      verified.end = {
          .base = last, .index = last.index, .revision = last.revision, .time = last.time};
    } else {
      ASSIGN_OR_RETURN(verified, ChainVerifier(request, from).Run(chains, scope));
    }
    for (const BaseName& point : points) RETURN_IF_ERROR(Replica::Load(request, point).status());
    return absl::OkStatus();
  }));
  verified.restore_points = points.size();
  if (verified.end.hashes_checked == 0) {
    ReportWarning(request, "no recorded hash could be compared with the restored state");
  }
  WarnOfLaterRevision(request, NewestHash(recorded, {}), verified.end.revision);
  return verified;
}

}  // namespace kvorum::backup

#include "server/datadir/recovery_evidence.h"

#include <algorithm>

#include "base/strings.h"
#include "net/tls/session/certificate_failure.h"

namespace kvorum::server {
namespace {

struct Objection {
  std::string cause;
  std::string loss;
  std::string remedy;
};

// A survivor may upload its backlog at any time, which reveals no hidden member.
bool HasNewUpload(const RecoveryEvidence& evidence) {
  return std::ranges::any_of(evidence.latest.uploads, [&](const auto& upload) {
    return !evidence.first.uploads.contains(upload.first) &&
           !evidence.compared.contains(upload.second);
  });
}

// A deposed leader's log can be longer than the backup, and still lack the committed entries.
bool LogHasEntry(const SurvivorLog& log, const BackupListing::End& entry) {
  if (entry.index <= log.committed) return true;
  const uint64_t offset = entry.index - log.committed - 1;
  return offset < log.uncommitted.size() &&
         (entry.request == 0 || log.uncommitted[offset] == entry.request);
}

// The remedy of an earlier objection also removes the later ones. Above all, nobody may be advised
// to restore the backup beside a running cluster.
std::vector<Objection> ObjectionsOf(const RecoveryEvidence& evidence) {
  std::vector<Objection> objections;
  for (const auto& [peer, error] : evidence.unreached) {
    if (!tls::IsCertificateFailure(error)) continue;
    objections.push_back(
        {StrCat("a server runs at ", peer, ", but the TLS handshake fails (", error.message(), ")"),
         StrCat("any data of the server at ", peer, ", whose TLS handshake fails"),
         "The server logs of both hosts give the reason. Correct the peer certificate, the CA "
         "bundle, the CRL, the TLS versions or the cipher suites (docs/tls.md#handshake-errors), "
         "and this host "
         "rejoins any running cluster. If that server has no useful data, stop it, and repeat the "
         "command. A TLS proxy without a backend looks the same, so stop its listener."});
  }
  if (HasNewUpload(evidence)) {
    objections.push_back(
        {"the backup is still being written, so members that this host cannot reach are running",
         "all further writes of the running members that still write the backup",
         "Repair the network, which loses none of their writes. To recover in spite of "
         "them, stop them, and repeat the command."});
  }
  if (evidence.is_quarantined) {
    objections.push_back(
        {"this member is quarantined, because it is outvoted or has bootstrapped empty",
         "the acknowledged writes that only the other members have, at any revision",
         "Run this command on a member that is not quarantined. If all of those are gone, restore "
         "a backup."});
  }
  const size_t others = objections.size();
  for (const BackupListing::End& end : evidence.latest.ends) {
    if (!evidence.survivor || LogHasEntry(*evidence.survivor, end)) continue;
    const std::string point = StrCat("entry ", end.index.value(), " (revision ",
                                     end.revision.value(), ") of timeline ", end.timeline);
    const char* const doubt =
        end.revision > evidence.survivor->revision
            ? ""
            : ". This member has that revision, so the missing entries may change no key";
    objections.push_back({"the backup is newer than this member, which lacks " + point + doubt,
                          "the acknowledged writes that only the backup has, up to " + point,
                          evidence.how_to_restore});
  }
  if (objections.size() > others + 1) {
    objections[others].remedy.insert(
        0,
        "A restore keeps only one of these timelines. The steps below use the one that was written "
        "last, so compare them with `kvorumutl backup list` first.\n");
  }
  return objections;
}

}  // namespace

StatusOr<std::vector<std::string>> WeighEvidence(const RecoveryEvidence& evidence,
                                                 const LocalCommand& command) {
  const std::vector<Objection> objections = ObjectionsOf(evidence);
  std::vector<std::string> losses;
  std::string causes;
  std::string price;
  for (const Objection& objection : objections) {
    losses.push_back(StrCat("--", kDiscardFlag, " GIVES UP ", objection.loss, "."));
    StrAppend(&causes, causes.empty() ? "" : ".\nAlso, ", objection.cause);
    StrAppend(&price, price.empty() ? "" : ", and ", objection.loss);
  }
  // The tool sends every flag that it knows.
  const std::string flag = command.Text(kDiscardFlag);
  if (objections.empty() || flag == "true") return losses;
  return absl::FailedPreconditionError(
      StrCat(causes, ".\n", objections.front().remedy, "\nTo recover anyway and give up ", price,
             ", add --", kDiscardFlag,
             flag.empty() ? ", which requires a kvorumutl of the server's release" : ""));
}

}  // namespace kvorum::server

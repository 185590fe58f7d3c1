#include "server/exit_on_corruption.h"

#include <absl/strings/cord.h>

#include <utility>

#include "base/strings.h"
#include "server/fatal.h"

namespace kvorum::server {
namespace {

constexpr char kDamageNextStep[] =
    "check the disk, then replace this member or restore a backup; the last resort is "
    "`kvorumutl snapshot save`, with --salvage for a damaged backend; see docs/corruption.md";
constexpr char kOwnDamagePayload[] = "kvorum/own-damage";

std::function<void(DamageKind)>& DamageListener() {
  static auto* const listener = new std::function<void(DamageKind)>;
  return *listener;
}

[[noreturn]] void ExitOnDamage(std::string_view msg, const Status& status) {
  if (DamageListener()) DamageListener()(DamageKind::kChecksum);
  Fatal(msg, {{"error", status}, {"next-step", kDamageNextStep}});
}

std::string& ListenerRemedy() {
  static auto* const remedy = new std::string;
  return *remedy;
}

}  // namespace

void ExitIfStoreDamaged(const Status& status) {
  if (absl::IsDataLoss(status)) ExitOnDamage("the RocksDB backend is damaged", status);
}

void ExitOnDamagedWal(const Status& status) { ExitOnDamage("the WAL is damaged", status); }

void ExitOnLostEntries(std::string_view cause, log::Fields fields) {
  if (DamageListener()) {
    DamageListener()(DamageKind::kLostEntries);
    Fatal(StrCat(cause, ". ", ListenerRemedy()), fields);
  }
  Fatal(StrCat(cause,
               ". After a restart, it does not vote until it has caught up. Do not "
               "delete its data. If a copy of this member is running, stop the copy. If the other "
               "members have a quorum, remove this member, move its data directory aside, and add "
               "it again; otherwise see docs/quorum-loss.md"),
        fields);
}

void SetDamageListener(std::function<void(DamageKind)> listener, std::string remedy) {
  ListenerRemedy() = std::move(remedy);
  DamageListener() = std::move(listener);
}

Status MarkOwnDamage(Status status) {
  if (absl::IsDataLoss(status)) status.SetPayload(kOwnDamagePayload, absl::Cord());
  return status;
}

Status MarkOlderCopy(Status status) {
  status.SetPayload(kOwnDamagePayload, absl::Cord());
  return status;
}

bool IsOwnDamage(const Status& status) { return status.GetPayload(kOwnDamagePayload).has_value(); }

}  // namespace kvorum::server

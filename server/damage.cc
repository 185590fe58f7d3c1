#include "server/damage.h"

#include "server/fatal.h"

namespace kvorum::server {
namespace {

constexpr char kDamageNextStep[] =
    "check the disk, then replace this member or restore a backup; see docs/corruption.md";

}  // namespace

void ExitIfStoreDamaged(const Status& status) {
  if (!absl::IsDataLoss(status)) return;
  Fatal("the RocksDB backend is damaged", {{"error", status}, {"next-step", kDamageNextStep}});
}

void ExitOnDamagedWal(const Status& status) {
  Fatal("the WAL is damaged", {{"error", status}, {"next-step", kDamageNextStep}});
}

}  // namespace kvorum::server

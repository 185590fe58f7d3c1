#pragma once
// A running member exits when it reads damaged data from its own disk, so that it neither serves
// that data nor remains a leader that cannot catch up its followers. It also exits when its
// Raft log lacks entries that it has acknowledged.

#include <functional>
#include <string>
#include <string_view>

#include "base/log/log.h"
#include "base/status.h"

namespace kvorum::server {

enum class DamageKind {
  kChecksum,     // A block is unreadable. The member may still vote.
  kLostEntries,  // The WAL was truncated or is an older copy. The member must not vote again.
};

// Logs `status` and exits with code 1 if it is DataLoss; otherwise does nothing. Only for errors
// from the member's own backend, never for data received from a peer or a client.
void ExitIfStoreDamaged(const Status& status);

// Logs `status`, an error from reading synced WAL records, and exits with code 1.
[[noreturn]] void ExitOnDamagedWal(const Status& status);

// Logs `cause` with the remedy, and exits with code 1.
[[noreturn]] void ExitOnLostEntries(std::string_view cause, log::Fields fields);

// Makes these functions call `listener` before they exit. It may run on any thread, on several at
// once, and with locks held. `remedy` replaces the advice for lost entries.
// REQUIRES: no member is running.
void SetDamageListener(std::function<void(DamageKind)> listener, std::string remedy);

// Marks a DataLoss error as caused by the member's own files, as opposed to a difference from its
// peers. Returns any other status unchanged.
Status MarkOwnDamage(Status status);
// Like MarkOwnDamage, for an error of any code which shows that the WAL or the backend is truncated
// or an older copy.
Status MarkOlderCopy(Status status);
bool IsOwnDamage(const Status& status);

}  // namespace kvorum::server

#pragma once
// A log output for the systemd journal's native protocol. Each line's level becomes its PRIORITY.
//
// Follows etcd client/pkg/logutil/zap_journal.go, systemd docs/JOURNAL_NATIVE_PROTOCOL.md.

#include <memory>

#include "base/log/log_sink.h"

namespace kvorum::log {

// Returns Unavailable if the host has no journal. Lines that it rejects go to standard error.
StatusOr<std::unique_ptr<Output>> OpenJournalOutput();

// Returns Unavailable if the journal's socket is missing or not writable. Does not connect to it.
Status CheckJournalSocket();

}  // namespace kvorum::log

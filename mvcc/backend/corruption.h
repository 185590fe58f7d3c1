#pragma once
// A process-wide handler for corruption that RocksDB detects.
//
// Every RocksDB error passes through FromRocksDb (status_convert.h), whether it comes from a read,
// an iterator, a flush or a background compaction. The handler is called there, so it runs even if
// the caller would retry or ignore the error. Damage in a bbolt file, such as a snapshot from a
// peer, is not a RocksDB error and never reaches the handler.

#include "base/status.h"

namespace kvorum::mvcc {

// Receives a DataLoss status with RocksDB's message, which names the file. It may be called on any
// thread and with locks held, so it must not use the backend.
using CorruptionHandler = void (*)(const Status& status);

// Without a handler (null, the default), corruption is only returned to the caller. Startup and
// the offline tools rely on that.
void SetCorruptionHandler(CorruptionHandler handler);

// While an object of this class exists, corruption that its thread finds is only returned to the
// caller. It is for reads that nothing depends on.
class ScopedCorruptionHandlerBypass {
 public:
  ScopedCorruptionHandlerBypass();
  ~ScopedCorruptionHandlerBypass();
  ScopedCorruptionHandlerBypass(const ScopedCorruptionHandlerBypass&) = delete;
  ScopedCorruptionHandlerBypass& operator=(const ScopedCorruptionHandlerBypass&) = delete;
};

}  // namespace kvorum::mvcc

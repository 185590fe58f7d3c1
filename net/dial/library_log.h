#pragma once
// Controls the logs of gRPC and Protobuf, which by default write plain text to stderr.

namespace kvorum::dial {

enum class LibraryLog {
  kSilent,
  kErrorsToServerLog,
  kDebugToStderr,
};

// Applies to the whole process.
void SetLibraryLog(LibraryLog mode);

}  // namespace kvorum::dial

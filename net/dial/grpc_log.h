#pragma once
// Controls the log of the gRPC library, which by default writes plain text to stderr.

namespace kvorum::dial {

enum class GrpcLog {
  kSilent,
  kErrorsToServerLog,
  kDebugToStderr,
};

// Applies to the whole process.
void SetGrpcLog(GrpcLog mode);

}  // namespace kvorum::dial

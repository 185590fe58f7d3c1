#include "net/dial/grpc_log.h"

#include <grpc/support/log.h>
#include <grpcpp/version_info.h>

// Since version 1.65, gRPC logs through Abseil.
#define KVORUM_GRPC_USES_ABSL_LOG (GRPC_CPP_VERSION_MAJOR > 1 || GRPC_CPP_VERSION_MINOR >= 65)
#if KVORUM_GRPC_USES_ABSL_LOG
#include <absl/log/globals.h>
#include <absl/log/initialize.h>
#include <absl/log/log_sink.h>
#include <absl/log/log_sink_registry.h>
#endif

#include <atomic>
#include <string_view>

#include "base/log/log.h"

namespace kvorum::dial {
namespace {

void ForwardGrpcError(std::string_view message, std::string_view file, int line) {
  constexpr size_t kMaxBytes = 1 << 10;
  LOG_WARN("gRPC", {"error", message.substr(0, kMaxBytes)}, {"file", file}, {"line", line});
}

#if KVORUM_GRPC_USES_ABSL_LOG
class ErrorSink final : public absl::LogSink {
 public:
  ErrorSink() {
    absl::InitializeLog();
    absl::AddLogSink(this);
  }
  void Send(const absl::LogEntry& entry) override {
    if (!enabled_ || entry.log_severity() < absl::LogSeverity::kError) return;
    ForwardGrpcError(entry.text_message(), entry.source_filename(), entry.source_line());
  }
  void set_enabled(bool enabled) { enabled_ = enabled; }

 private:
  std::atomic<bool> enabled_ = false;
};
#endif

}  // namespace

void SetGrpcLog(GrpcLog mode) {
#if KVORUM_GRPC_USES_ABSL_LOG
  static ErrorSink* const sink = new ErrorSink;  // gRPC's threads may log during the exit.
  sink->set_enabled(mode == GrpcLog::kErrorsToServerLog);
  const bool debug = mode == GrpcLog::kDebugToStderr;
  absl::SetStderrThreshold(debug ? absl::LogSeverityAtLeast::kInfo
                                 : absl::LogSeverityAtLeast::kFatal);
  if (debug) absl::SetGlobalVLogLevel(2);
#else
  switch (mode) {
    case GrpcLog::kSilent:
      return gpr_set_log_function([](gpr_log_func_args*) {});
    case GrpcLog::kErrorsToServerLog:
      return gpr_set_log_function([](gpr_log_func_args* entry) {
        if (entry->severity != GPR_LOG_SEVERITY_ERROR) return;
        ForwardGrpcError(entry->message, entry->file, entry->line);
      });
    case GrpcLog::kDebugToStderr:
      return gpr_set_log_verbosity(GPR_LOG_SEVERITY_DEBUG);
  }
#endif
}

}  // namespace kvorum::dial

#include "net/dial/library_log.h"

#include <google/protobuf/stubs/common.h>
#include <grpc/grpc.h>
#include <grpc/support/log.h>
#include <grpcpp/version_info.h>

#if GOOGLE_PROTOBUF_VERSION < 4022000
#include <google/protobuf/stubs/logging.h>
#endif

// Since version 1.65, gRPC logs through Abseil.
#define KVORUM_GRPC_USES_ABSL_LOG (GRPC_CPP_VERSION_MAJOR > 1 || GRPC_CPP_VERSION_MINOR >= 65)
#if KVORUM_GRPC_USES_ABSL_LOG
#include <absl/log/globals.h>
#include <absl/log/initialize.h>
#include <absl/log/log_sink.h>
#include <absl/log/log_sink_registry.h>
#endif

#include <atomic>
#include <string>
#include <string_view>

#include "base/log/log.h"

namespace kvorum::dial {
namespace {

std::atomic<bool> forwards_library_errors = false;

void ForwardLibraryError(std::string_view message, std::string_view file, int line) {
  if (!forwards_library_errors) return;
  constexpr size_t kMaxBytes = 1 << 10;
  LOG_WARN("gRPC or Protobuf reported an error", {"error", message.substr(0, kMaxBytes)},
           {"file", file}, {"line", line});
}

#if KVORUM_GRPC_USES_ABSL_LOG
class ErrorSink final : public absl::LogSink {
 public:
  ErrorSink() {
    absl::InitializeLog();
    absl::AddLogSink(this);
  }
  void Send(const absl::LogEntry& entry) override {
    if (entry.log_severity() < absl::LogSeverity::kError) return;
    ForwardLibraryError(entry.text_message(), entry.source_filename(), entry.source_line());
  }
};
#endif

}  // namespace

void SetLibraryLog(LibraryLog mode) {
  forwards_library_errors = mode == LibraryLog::kErrorsToServerLog;
#if GOOGLE_PROTOBUF_VERSION < 4022000  // Later versions log through Abseil.
  using google::protobuf::LogLevel;
  static google::protobuf::LogHandler* const to_stderr = google::protobuf::SetLogHandler(
      [](LogLevel level, const char* file, int line, const std::string& message) {
        if (level == LogLevel::LOGLEVEL_FATAL) to_stderr(level, file, line, message);
        if (level == LogLevel::LOGLEVEL_ERROR) ForwardLibraryError(message, file, line);
      });
#endif
#if KVORUM_GRPC_USES_ABSL_LOG
  [[maybe_unused]] static auto* const sink = new ErrorSink;  // Threads may log during the exit.
  const bool debug = mode == LibraryLog::kDebugToStderr;
  absl::SetStderrThreshold(debug ? absl::LogSeverityAtLeast::kInfo
                                 : absl::LogSeverityAtLeast::kFatal);
  if (debug) {
    absl::SetGlobalVLogLevel(2);
    grpc_tracer_set_enabled("subchannel", 1);  // Logs each connection attempt and its failure.
  }
#else
  if (mode == LibraryLog::kDebugToStderr) return gpr_set_log_verbosity(GPR_LOG_SEVERITY_DEBUG);
  gpr_set_log_function([](gpr_log_func_args* entry) {
    if (entry->severity != GPR_LOG_SEVERITY_ERROR) return;
    ForwardLibraryError(entry->message, entry->file, entry->line);
  });
#endif
}

}  // namespace kvorum::dial

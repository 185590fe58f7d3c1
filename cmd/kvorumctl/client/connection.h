#pragma once
// Connection is a gRPC channel to one endpoint. Client creates and connects it.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <memory>
#include <optional>
#include <string>

#include "base/clock.h"
#include "base/status.h"
#include "cmd/kvorumctl/client/cancellation.h"
#include "cmd/kvorumctl/client/options.h"
#include "cmd/kvorumctl/client/stream.h"
#include "net/tls/inspect/expiry.h"

namespace google::protobuf {
class MessageLite;
}
namespace grpc {
class Channel;
}

namespace kvorum::ctl {

struct CallOptions {
  TimePoint deadline;
  std::string token;  // Empty if the RPC has no user.
  // A member without a leader then rejects the RPC at once, even before it authenticates the user.
  bool require_leader = false;
  // If set, another thread can abort a unary RPC, which then fails as if it had timed out.
  Cancellation* cancellation = nullptr;
};

// Returns true for the error of a member that rejects an RPC because of `require_leader`.
bool IsNoLeader(const Status& status);
// Returns true for the error of a learner that does not serve the RPC.
bool IsLearnerRejection(const Status& status);
// Returns true if `status` describes a failed connection, as opposed to a member's response.
bool IsConnectionFailure(const Status& status);
// Returns true if an RPC was rejected because its token has expired or is outdated.
bool NeedsLogin(const Status& status);

// Thread-safe, except for FinishDialing and Close.
class Connection {
 public:
  enum class State { kConnecting, kReady, kFailed };

  Connection(std::string endpoint, const ClientOptions& options);

  const std::string& endpoint() const { return endpoint_; }
  bool uses_tls() const { return tls_; }

  // Returns the current state, and starts connecting if necessary. gRPC retries after a failure.
  State Poll();
  // Ends the attempt to connect, and records in error() why it has not succeeded, if so.
  void FinishDialing(Duration dial_timeout);
  // Disconnects, and makes `error` the result of error().
  void Close(Status error);
  // Returns why the endpoint is invalid or could not be connected. Call then returns this error.
  const Status& error() const { return error_; }

  // Runs a unary RPC. `method` is a path such as "/etcdserverpb.KV/Range". An error of the server
  // keeps its code and message.
  Status Call(const std::string& method, const google::protobuf::MessageLite& request,
              google::protobuf::MessageLite* response, const CallOptions& options);
  // Starts a bidirectional RPC. It ignores the deadline of `options`, because each read has one.
  StatusOr<std::unique_ptr<Stream>> OpenStream(const std::string& method,
                                               const CallOptions& options);

  // Returns the certificate that the server presented for the latest successful Call over TLS.
  std::optional<tls::Validity> server_certificate() const;

 private:
  const std::string endpoint_;
  bool tls_ = false;
  Status error_;
  std::shared_ptr<grpc::Channel> channel_;  // Null if `error_` is set.
  mutable absl::Mutex mutex_;
  std::string certificate_pem_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::ctl

#pragma once
// The requests that the console's page sends, which are the only ones that the proxy relays. Their
// paths are those of the JSON gateway.

#include <google/protobuf/message.h>

#include <string>
#include <string_view>

namespace kvorum::ctl::console {

struct RpcRoute {
  enum class Kind {
    kOrdinary,
    kSlow,        // It samples or scans, and may last much longer than the command timeout.
    kDiagnostic,  // It is tried without a token if a login fails, as it does without a quorum.
    kRelayed,     // It is both slow and diagnostic.
    kLogin,       // It carries a password and no token.
    kWatch,
  };

  bool is_slow() const { return kind == Kind::kSlow || kind == Kind::kRelayed; }
  bool is_diagnostic() const { return kind == Kind::kDiagnostic || kind == Kind::kRelayed; }

  Kind kind;
  std::string method;  // "/etcdserverpb.KV/Range"
  // The prototypes of the messages.
  const google::protobuf::Message* request;
  const google::protobuf::Message* response;
};

// Returns the RPC of a path such as "/v3/kv/range", or null if the proxy does not relay it.
const RpcRoute* FindRpcRoute(std::string_view path);

// Returns the content type of /metrics, /health or /version, and null for any other path.
const char* PlainRouteContentType(std::string_view path);

}  // namespace kvorum::ctl::console

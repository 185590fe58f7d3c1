#include "api/rpc/interceptors.h"

#include <cstdlib>

#include "api/rpc/header_trace.h"
#include "base/utf8.h"
#include "server/auth/auth_store.h"

namespace kvorum::api {

using server::Error;

Interceptors::Interceptors(server::Server* server)
    : server_(server), traces_headers_(WantsHeaderTrace(std::getenv("GODEBUG"))) {}

bool RequiresLeader(const CallContext& context) { return context.Find("hasleader") == "true"; }

bool IsGoClient(const CallContext& context) {
  return context.Find("user-agent").value_or("").find("grpc-go/") != std::string_view::npos;
}

Error Interceptors::Check(const CallContext& context, CallKind kind, OnLearner on_learner) {
  if (traces_headers_) TraceHeaders(context);
  if (!Capable()) return Error::kNotCapable;
  if (on_learner == OnLearner::kRefused && server_->is_learner()) {
    return Error::kNotSupportedForLearner;
  }
  // etcd uses this value as a metric label, which must be valid UTF-8.
  if (!IsUtf8(context.Find("client-api-version").value_or(""))) {
    return Error::kInvalidClientApiVersion;
  }
  CountClientRequest(kind, context);
  if (RequiresLeader(context) && !server_->has_leader()) return Error::kNoLeader;
  return Error::kOk;
}

bool Interceptors::Capable() {
  if (capable_.load(std::memory_order_relaxed)) return true;
  if (server_->cluster_version().empty()) return false;
  capable_.store(true, std::memory_order_relaxed);
  return true;
}

void Interceptors::FillHeaderWithoutRevision(etcdserverpb::ResponseHeader* header) const {
  header->set_cluster_id(server_->cluster_id().value());
  header->set_member_id(server_->member_id().value());
  header->set_raft_term(server_->term().value());
}

void Interceptors::FillHeader(etcdserverpb::ResponseHeader* header) const {
  FillHeaderWithoutRevision(header);
  if (header->revision() == 0) header->set_revision(server_->revision().value());
}

}  // namespace kvorum::api

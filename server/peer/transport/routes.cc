#include "server/peer/transport/routes.h"

#include <utility>

#include "base/log/log.h"
#include "base/parse_number.h"
#include "base/strings.h"
#include "server/error_text.h"
#include "server/peer/codec/renewal_codec.h"
#include "server/peer/link/duplicate_reports.h"
#include "server/peer/messages/prober.h"
#include "server/peer/responses.h"

namespace kvorum::server::peer {
namespace {

using Exchange = std::shared_ptr<http::Exchange>;

constexpr std::string_view kPromotePrefix = "/members/promote/";
// Requests for hashes and leases are tiny.
constexpr size_t kMaxRequestBytes = 64 << 10;

http::Reply JsonReply(std::string body) {
  return {.headers = {{"Content-Type", "application/json"}}, .body = std::move(body)};
}

// Posts a response to the accept loop, where its exchange waits. May be called on any thread at any
// time; after the loop has stopped, the response is dropped.
class Returner {
 public:
  Returner(const PeerContext* context, Exchange exchange)
      : loop_(context->accept_loop), exchange_(std::move(exchange)) {}

  void operator()(http::Reply reply) const {
    loop_->Post([exchange = exchange_, reply = std::move(reply)]() mutable {
      exchange->Respond(std::move(reply));
    });
  }

 private:
  std::shared_ptr<http::IoLoop> loop_;  // outlives the exchange
  Exchange exchange_;
};

}  // namespace

Routes::Routes(const PeerContext* context, PeerRegistry* registry)
    : context_(context),
      registry_(registry),
      renewals_(context->accept_loop.get(), context->handler),
      snapshots_(context, [registry](MemberId id) { return registry->IsPeer(id); }) {}

void Routes::Handle(const Exchange& exchange) {
  const std::string& path = exchange->request().path;
  if (HandleRaft(exchange)) return;
  for (const Topic topic : {Topic::kVersion, Topic::kSpace, Topic::kReport, Topic::kCompaction}) {
    if (path == RouteOf(topic).path) return ServeTopic(exchange, topic);
  }
  if (path == "/members") {
    Members(exchange);
  } else if (path.starts_with(kPromotePrefix)) {
    Promote(exchange);
  } else if (path == "/members/hashkv") {
    HashKv(exchange);
  } else if (path == kDigestPath) {
    Digest(exchange);
  } else if (path == "/leases" || path == "/leases/internal" || path == kRenewalBatchPath) {
    Lease(exchange);
  } else if (path == "/downgrade/enabled") {
    DowngradeEnabled(exchange);
  } else {
    exchange->Respond(http::TextReply(404, "404 page not found"));
  }
}

void Routes::Reply(const Exchange& exchange, http::Reply reply) const {
  exchange->Respond(WithClusterId(*context_, std::move(reply)));
}

bool AllowMethod(const Exchange& exchange, std::string_view method, AllowHeader header) {
  if (exchange->request().method == method) return true;
  http::Reply reply = http::TextReply(405, "Method Not Allowed");
  if (header == AllowHeader::kYes) reply.headers.emplace_back("Allow", method);
  exchange->Respond(std::move(reply));
  return false;
}

http::Reply WithClusterId(const PeerContext& context, http::Reply reply) {
  reply.headers.emplace_back("X-Etcd-Cluster-ID", HexId(context.identity.cluster()));
  return reply;
}

void Routes::Probing(const Exchange& exchange) {
  if (exchange->request().query == kIncarnationQuery) {
    return exchange->Respond({.body = context_->identity.incarnation()});
  }
  context_->duplicates->OnProbe(exchange->request());
  http::Reply reply = JsonReply(ProbeResponse(SystemClock().WallNow()));
  context_->identity.AddIncarnation(exchange->request(), &reply.headers);
  exchange->Respond(std::move(reply));
}

void Routes::Members(const Exchange& exchange) {
  if (!AllowMethod(exchange, "GET")) return;
  Reply(exchange, JsonReply(MembersJson(context_->handler->Members())));
}

void Routes::ServeTopic(const Exchange& exchange, Topic topic) {
  if (!AllowMethod(exchange, RouteOf(topic).method)) return;
  http::Reply reply = JsonReply(EncodeTopic(topic, *context_->handler));
  if (RouteOf(topic).has_cluster_id) reply = WithClusterId(*context_, std::move(reply));
  exchange->Respond(std::move(reply));
}

void Routes::Digest(const Exchange& exchange) {
  if (!AllowMethod(exchange, "GET")) return;
  Reply(exchange, JsonReply(EncodeDigestReport(context_->handler->GetDigest())));
}

void Routes::Promote(const Exchange& exchange) {
  if (!AllowMethod(exchange, "POST")) return;
  const std::string_view text =
      std::string_view(exchange->request().path).substr(kPromotePrefix.size());
  const std::optional<uint64_t> id = ParseNumber<uint64_t>(text);
  if (!id) {
    Reply(exchange, http::TextReply(404, StrCat("member ", text, " not found in cluster")));
    return;
  }
  context_->handler->PromoteMember(
      MemberId(*id), exchange->request().HeaderText("Authorization"),
      [context = context_, id = MemberId(*id),
       response = Returner(context_, exchange)](const Response<std::vector<MemberInfo>>& result) {
        if (result.error != Error::kOk) {
          LOG_WARN("failed to promote a member", {"member-id", HexId(id)},
                   {"error", TextOf(result.error)});
        }
        response(WithClusterId(*context, PromoteReply(result)));
      });
}

void Routes::HashKv(const Exchange& exchange) {
  if (!AllowMethod(exchange, "GET")) return;
  const std::string cluster = exchange->request().HeaderText("X-Etcd-Cluster-ID");
  if (!cluster.empty() && cluster != HexId(context_->identity.cluster())) {
    exchange->Respond(http::TextReply(412, kClusterIdMismatch));
    return;
  }
  bodies_.Read(exchange, kMaxRequestBytes, [this, exchange](const StatusOr<std::string>& body) {
    OnHashKvBody(exchange, body);
  });
}

void Routes::OnHashKvBody(const Exchange& exchange, const StatusOr<std::string>& body) {
  if (!body.ok()) {
    exchange->Respond(http::TextReply(400, "error reading body"));
    return;
  }
  const std::optional<Revision> revision = ParseHashKvRequest(*body);
  if (!revision) {
    LOG_WARN("failed to unmarshal request");
    exchange->Respond(http::TextReply(400, "error unmarshalling request"));
    return;
  }
  context_->handler->HashKv(
      *revision, [context = context_, revision = *revision,
                  response = Returner(context_, exchange)](const Response<HashKvResult>& result) {
        if (result.error == Error::kOk) {
          response(WithClusterId(*context, JsonReply(HashKvJson(result.value))));
          return;
        }
        LOG_WARN("failed to get hashKV", {"requested-revision", revision.value()},
                 {"error", TextOf(result.error)});
        response(http::TextReply(400, TextOf(result.error)));
      });
}

void Routes::Lease(const Exchange& exchange) {
  if (!AllowMethod(exchange, "POST", AllowHeader::kNo)) return;
  bodies_.Read(exchange, kMaxRequestBytes, [this, exchange](const StatusOr<std::string>& body) {
    OnLeaseBody(exchange, body);
  });
}

void Routes::OnLeaseBody(const Exchange& exchange, const StatusOr<std::string>& body) {
  if (body.status().code() == absl::StatusCode::kResourceExhausted) {
    exchange->Respond(http::TextReply(413, "request body too large"));
  } else if (!body.ok()) {
    exchange->Respond(http::TextReply(400, "error reading body"));
  } else if (exchange->request().path == "/leases") {
    RenewLease(exchange, *body);
  } else if (exchange->request().path == kRenewalBatchPath) {
    RenewLeases(exchange, *body);
  } else {
    LeaseTimeToLive(exchange, *body);
  }
}

void Routes::RenewLease(const Exchange& exchange, const std::string& body) {
  const std::optional<LeaseId> id = ParseRenewRequest(body);
  if (!id) {
    exchange->Respond(http::TextReply(400, "error unmarshalling request"));
    return;
  }
  context_->handler->RenewLease(
      *id, [id = *id, response = Returner(context_, exchange)](const Response<int64_t>& result) {
        response(RenewReply(id, result));
      });
}

void Routes::RenewLeases(const Exchange& exchange, const std::string& body) {
  const std::optional<std::vector<LeaseId>> ids = DecodeRenewalBatch(body);
  if (!ids) {
    exchange->Respond(http::TextReply(400, "error unmarshalling request"));
    return;
  }
  renewals_.Serve(*ids, Returner(context_, exchange));
}

void Routes::LeaseTimeToLive(const Exchange& exchange, const std::string& body) {
  const std::optional<LeaseRequest> request = ParseTimeToLiveRequest(body);
  if (!request) {
    exchange->Respond(http::TextReply(400, "error unmarshalling request"));
    return;
  }
  context_->handler->LeaseTimeToLive(
      request->id, request->keys,
      [id = request->id, response = Returner(context_, exchange)](
          const Response<LeaseTtl>& result) { response(TimeToLiveReply(id, result)); });
}

void Routes::DowngradeEnabled(const Exchange& exchange) {
  if (!AllowMethod(exchange, "GET")) return;
  context_->handler->DowngradeEnabled(
      [context = context_, response = Returner(context_, exchange)](const Response<bool>& result) {
        http::Reply reply = {.headers = {{"Content-Type", "text/plain"}},
                             .body = result.value ? "true" : "false"};
        if (result.error != Error::kOk) {
          reply = http::TextReply(500, StrCat("failed linearized read: ", TextOf(result.error)));
        }
        response(WithClusterId(*context, std::move(reply)));
      });
}

}  // namespace kvorum::server::peer

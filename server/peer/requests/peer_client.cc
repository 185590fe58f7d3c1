#include "server/peer/requests/peer_client.h"

#include <absl/synchronization/notification.h>

#include <algorithm>
#include <utility>

#include <nlohmann/json.hpp>

#include "base/log/log.h"
#include "base/serialize.h"
#include "base/strings.h"
#include "net/http/url.h"
#include "proto/lease.pb.h"
#include "proto/rpc.pb.h"
#include "server/error_text.h"
#include "server/peer/codec/renewal_codec.h"
#include "server/peer/identity.h"
#include "server/peer/responses.h"

namespace kvorum::server::peer {
namespace {

using Json = nlohmann::json;

constexpr size_t kMaxTopicBytes = 32 << 10;
// A lease may have many keys.
constexpr size_t kMaxLeaseReplyBytes = 100 << 20;

// Longer than any request's own timeout, which therefore expires first.
constexpr Duration kIoTimeout = std::chrono::minutes(10);

constexpr int kRequestTimeout = 408;
constexpr int kInternalServerError = 500;

// Returns a discarded value if `text` is not JSON or is nested deeper than any valid response. The
// depth is limited because the functions that traverse a value are recursive.
Json ParseJson(const std::string& text) {
  constexpr int kMaxDepth = 8;
  bool too_deep = false;
  const auto keep = [&](int depth, Json::parse_event_t, const Json&) {
    too_deep = too_deep || depth > kMaxDepth;
    return !too_deep;
  };
  Json json = Json::parse(text, keep, /*allow_exceptions=*/false);
  return too_deep ? Json(Json::value_t::discarded) : json;
}

Status Unusable(std::string_view why) { return absl::UnavailableError(ToAbsl(why)); }

Status UnexpectedStatus(const http::Reply& reply) {
  return Unusable(StrCat("unexpected http status ", reply.status));
}

bool HasErrorText(const http::Reply& reply, Error error) {
  return reply.body.find(TextOf(error)) != std::string::npos;
}

Status ParseMembers(const std::string& body, std::vector<MemberInfo>* members) {
  const Json json = ParseJson(body);
  if (json.is_null()) return absl::OkStatus();
  if (!json.is_array()) return Unusable("the response is not a list of members");
  members->clear();
  for (const Json& one : json) {
    ASSIGN_OR_RETURN(MemberInfo member, ParseMemberJson(one.dump()));
    members->push_back(std::move(member));
  }
  return absl::OkStatus();
}

// Returns "" if the field is missing or is not a string.
std::string StringField(const Json& object, const char* name) {
  const auto it = object.find(name);
  return it != object.end() && it->is_string() ? it->get<std::string>() : "";
}

int64_t IntegerField(const Json& object, const char* name) {
  const auto it = object.find(name);
  return it != object.end() && it->is_number_integer() ? it->get<int64_t>() : 0;
}

Status ParseHashKv(const std::string& body, HashKvResult* result) {
  const Json json = ParseJson(body);
  if (!json.is_object()) return Unusable("the response is not a valid hash");
  const int64_t hash = IntegerField(json, "hash");
  if (hash < 0 || hash > UINT32_MAX) return Unusable("the response is not a valid hash");
  result->hash = static_cast<uint32_t>(hash);
  result->compact_revision = IntegerField(json, "compact_revision");
  result->hash_revision = IntegerField(json, "hash_revision");
  const auto header = json.find("header");
  if (header != json.end() && header->is_object()) {
    result->revision = IntegerField(*header, "revision");
  }
  return absl::OkStatus();
}

// Returns the error in the response from a route that etcd does not have.
Error OwnRouteError(const http::Reply& reply, ClusterId cluster) {
  if (reply.status == http::kNotFound) return Error::kUnimplemented;
  if (reply.status != http::kOk) return Error::kNoLeader;
  const std::string* const id = http::FindHeader(reply.headers, "X-Etcd-Cluster-ID");
  return id != nullptr && *id == HexId(cluster) ? Error::kOk : Error::kClusterIdMismatch;
}

Error ParseDigestReply(const http::Reply& reply, ClusterId cluster, DigestReport* report) {
  if (const Error error = OwnRouteError(reply, cluster); error != Error::kOk) return error;
  std::optional<DigestReport> parsed = ParseDigestReport(reply.body);
  if (!parsed) return Error::kNoLeader;
  *report = *std::move(parsed);
  return Error::kOk;
}

// Returns the error in the response to a lease request, or kNoLeader if the response is unusable.
Error LeaseError(const http::Reply& reply) {
  if (reply.status == http::kOk) return Error::kOk;
  if (reply.status == http::kNotFound) return Error::kLeaseNotFound;
  if (reply.status == kRequestTimeout) return Error::kTimeoutWaitAppliedIndex;
  return HasErrorText(reply, Error::kNotPrimaryLessor) ? Error::kNotPrimaryLessor
                                                       : Error::kNoLeader;
}

Error PromoteError(const http::Reply& reply) {
  if (reply.status == http::kOk) return Error::kOk;
  if (reply.status == http::kNotFound) return Error::kMemberNotFound;
  if (reply.status == kRequestTimeout) return Error::kTimeout;
  if (reply.status == http::kPreconditionFailed) {
    for (const Error error : {Error::kLearnerNotReady, Error::kMemberNotLearner}) {
      if (HasErrorText(reply, error)) return error;
    }
  }
  return reply.status == kInternalServerError ? PromoteFailureOf(reply) : Error::kNoLeader;
}

// Returns true if the error is the member's own response, which another URL would only repeat.
bool IsFinal(Error error) {
  return error != Error::kNoLeader && error != Error::kTimeout &&
         error != Error::kClusterIdMismatch;
}

http::Client::Options HttpOptions(const PeerClient::Options& options, size_t max_connections) {
  return {.dial_timeout = options.dial_timeout,
          .io_timeout = kIoTimeout,
          .dial = options.dial,
          .max_connections = max_connections};
}

}  // namespace

PeerClient::PeerClient(const Options& options)
    : options_(options),
      client_(io_.shared_loop(), HttpOptions(options, kMaxOtherConnections)),
      renewal_client_(io_.shared_loop(), HttpOptions(options, kMaxRenewalConnections)),
      renewals_(&io_.loop(), &SystemClock(),
                {.batch = std::bind_front(&PeerClient::SendRenewalBatch, this),
                 .single = std::bind_front(&PeerClient::SendRenewal, this)}) {}

PeerClient::Urls PeerClient::InDialOrder(const Urls& urls) const {
  return options_.order == nullptr ? urls : options_.order->InDialOrder(urls);
}

void PeerClient::NoteSuccess(const Urls& urls, size_t index) const {
  if (index > 0 && options_.order != nullptr) options_.order->Prefer(urls[index]);
}

void PeerClient::Query(const std::string& url, const Request& request, Duration timeout,
                       http::Client::Done done) {
  const StatusOr<Url> target = http::ParseEndpointUrl(url);
  if (!target.ok()) return done(target.status());
  struct Limit {
    explicit Limit(http::IoLoop* loop) : timer(loop) {}
    http::Timer timer;
    bool reached = false;
  };
  const auto limit = std::make_shared<Limit>(&io_.loop());
  std::string bytes = http::RequestHead(request.method, request.path, http::HostHeader(*target),
                                        request.headers, {.bytes = request.body.size()}) +
                      request.body;
  http::Client& client = request.is_renewal ? renewal_client_ : client_;
  const std::weak_ptr<http::Closable> call =
      client.Send(*target,
                  {.request = std::make_shared<const std::string>(std::move(bytes)),
                   .response_timeout = std::min(timeout, request.response_timeout),
                   .max_body_bytes = request.max_reply_bytes,
                   .may_repeat = request.may_repeat,
                   .spare_connections = request.spare_connections,
                   .remote_address = request.remote_address,
                   .sent = request.sent},
                  [limit, done = std::move(done)](StatusOr<http::Reply> reply) {
                    limit->timer.Cancel();
                    if (!reply.ok() && limit->reached) {
                      reply = absl::DeadlineExceededError("request timed out");
                    }
                    done(std::move(reply));
                  });
  limit->timer.After(timeout, [limit, call] {
    limit->reached = true;
    if (const auto closable = call.lock()) closable->Close();
  });
}

StatusOr<http::Reply> PeerClient::QueryAndWait(const std::string& url, const Request& request,
                                               Duration timeout) {
  StatusOr<http::Reply> result = absl::CancelledError("canceled");
  absl::Notification responded;
  const bool posted = io_.loop().Post([&] {
    Query(url, request, timeout, [&](StatusOr<http::Reply> reply) {
      result = std::move(reply);
      responded.Notify();
    });
  });
  if (posted) responded.WaitForNotification();
  return result;
}

Status PeerClient::QueryEach(const Urls& urls, const Request& request, Duration timeout,
                             const std::function<Status(const http::Reply&)>& take,
                             std::string_view error_text) {
  Status last = Unusable("no peer URL to query");
  const Urls ordered = InDialOrder(urls);
  for (size_t i = 0; i < ordered.size(); ++i) {
    const std::string& url = ordered[i];
    const StatusOr<http::Reply> reply = QueryAndWait(url, request, timeout);
    last = reply.ok() ? take(*reply) : reply.status();
    if (last.ok()) NoteSuccess(ordered, i);
    if (last.ok() || absl::IsCancelled(last)) return last;
    last = WithContext(last, url + request.path);
    if (error_text.empty()) continue;
    LOG_WARN(error_text, {"address", url + request.path}, {"error", last});
  }
  return last;
}

struct PeerClient::Round {
  Urls urls;
  Request request;
  TimePoint deadline;
  std::function<Error(const http::Reply&)> take;
  std::function<void(Error)> done;
  size_t next = 0;
  Error last = Error::kNoLeader;

  std::pair<std::string, bool> key() const {
    return {urls.empty() ? "" : *std::ranges::min_element(urls), request.is_renewal};
  }
};

template <typename T>
void PeerClient::QueryUntil(const Urls& urls, Request request, Duration timeout,
                            std::function<Error(const http::Reply&, T*)> take, Completion<T> done) {
  auto value = std::make_shared<T>();
  auto round = std::make_shared<Round>();
  round->urls = InDialOrder(urls);
  round->request = std::move(request);
  round->deadline = SystemClock().Now() + timeout;
  round->take = [value, take = std::move(take)](const http::Reply& reply) {
    return take(reply, value.get());
  };
  round->done = [value, done = std::move(done)](Error error) {
    done({.error = error, .value = std::move(*value)});
  };
  if (!io_.loop().Post([this, round] { Begin(round); })) round->done(Error::kStopped);
}

void PeerClient::Begin(const std::shared_ptr<Round>& round) {
  size_t& queries = in_progress_[round->key()];
  if (queries == kMaxQueries) return round->done(Error::kTooManyRequests);
  ++queries;
  QueryNext(round);
}

void PeerClient::QueryNext(const std::shared_ptr<Round>& round) {
  if (round->next == round->urls.size()) return End(*round, round->last);
  const Duration left = round->deadline - SystemClock().Now();
  if (left <= Duration::zero()) return End(*round, Error::kTimeout);
  Request& request = round->request;
  // A pooled connection does not reveal that its URL now drops packets, and a lease cannot wait.
  const bool hurries = request.is_renewal && round->next + 1 < round->urls.size();
  request.response_timeout = hurries ? options_.dial_timeout : Duration::max();
  Query(round->urls[round->next++], request, left,
        [this, round](const StatusOr<http::Reply>& reply) {
          if (absl::IsCancelled(reply.status())) return End(*round, Error::kStopped);
          round->last = reply.ok() ? round->take(*reply) : Error::kNoLeader;
          if (absl::IsDeadlineExceeded(reply.status())) round->last = Error::kTimeout;
          if (round->last == Error::kOk && reply->status == http::kOk) {
            NoteSuccess(round->urls, round->next - 1);
          }
          const bool is_spent = !round->request.may_repeat && *round->request.sent;
          if (is_spent || IsFinal(round->last)) return End(*round, round->last);
          QueryNext(round);
        });
}

void PeerClient::End(const Round& round, Error error) {
  const auto queries = in_progress_.find(round.key());
  if (--queries->second == 0) in_progress_.erase(queries);
  round.done(error);
}

StatusOr<Peers::Cluster> PeerClient::GetMembers(const Urls& urls, Duration timeout,
                                                Peers::Silence silence) {
  Peers::Cluster result;
  RETURN_IF_ERROR(QueryEach(
      urls, {.method = "GET", .path = "/members"}, timeout,
      [&](const http::Reply& reply) -> Status {
        const std::string* const header = http::FindHeader(reply.headers, "X-Etcd-Cluster-ID");
        const auto id = ParseHexId(header == nullptr ? "" : *header);
        if (reply.status != http::kOk) return UnexpectedStatus(reply);
        if (!id) return Unusable("failed to parse cluster ID");
        result.id = ClusterId(*id);
        return ParseMembers(reply.body, &result.members);
      },
      silence == Peers::Silence::kLogged ? "failed to get cluster response" : ""));
  return result;
}

Status PeerClient::LinearizableRead(const Urls& urls, Duration timeout) {
  const auto take = [](const http::Reply& reply) {
    return reply.status == http::kOk ? absl::OkStatus() : UnexpectedStatus(reply);
  };
  return QueryEach(urls, {.method = "GET", .path = "/downgrade/enabled"}, timeout, take, "");
}

StatusOr<Versions> PeerClient::GetVersions(const Urls& urls, Duration timeout) {
  Versions result;
  RETURN_IF_ERROR(QueryEach(urls, {.method = "GET", .path = "/version"}, timeout,
                            [&](const http::Reply& reply) -> Status {
                              const Json json = ParseJson(reply.body);
                              if (reply.status != http::kOk) return UnexpectedStatus(reply);
                              if (!json.is_object())
                                return Unusable("the response is not a valid version");
                              result.server = StringField(json, "etcdserver");
                              result.cluster = StringField(json, "etcdcluster");
                              result.storage = StringField(json, "storage");
                              return absl::OkStatus();
                            }));
  return result;
}

StatusOr<Response<HashKvResult>> PeerClient::HashKv(const Urls& urls, ClusterId cluster,
                                                    Revision revision, Duration timeout) {
  Request request = {.method = "GET", .path = "/members/hashkv"};
  request.headers = {{"Content-Type", "application/json"}, {"X-Etcd-Cluster-ID", HexId(cluster)}};
  request.body = revision == Revision(0) ? "{}" : StrCat("{\"revision\":", revision.value(), "}");
  Response<HashKvResult> response;
  RETURN_IF_ERROR(QueryEach(urls, request, timeout, [&](const http::Reply& reply) -> Status {
    response.error = Error::kOk;
    if (reply.status == http::kOk) return ParseHashKv(reply.body, &response.value);
    if (reply.body.find(kClusterIdMismatch) != std::string::npos) {
      response.error = Error::kClusterIdMismatch;
      return absl::OkStatus();
    }
    for (const Error error : {Error::kCompacted, Error::kFutureRevision}) {
      if (!HasErrorText(reply, error)) continue;
      response.error = error;
      return absl::OkStatus();
    }
    return UnexpectedStatus(reply);
  }));
  return response;
}

void PeerClient::GetDigest(const Urls& urls, ClusterId cluster, Duration timeout,
                           Completion<DigestReport> done) {
  QueryUntil<DigestReport>(
      urls, {.method = "GET", .path = kDigestPath, .max_reply_bytes = kMaxDigestReportBytes},
      timeout,
      [cluster](const http::Reply& reply, DigestReport* report) {
        return ParseDigestReply(reply, cluster, report);
      },
      std::move(done));
}

void PeerClient::PromoteMember(const Urls& urls, MemberId id, const std::string& token,
                               Duration timeout, Completion<std::vector<MemberInfo>> done) {
  Request request = {.method = "POST",
                     .path = StrCat("/members/promote/", id.value()),
                     .may_repeat = false,  // A retry would find no learner.
                     .sent = std::make_shared<bool>(false)};
  if (!token.empty()) request.headers.emplace_back("Authorization", token);
  QueryUntil<std::vector<MemberInfo>>(
      urls, std::move(request), timeout,
      [](const http::Reply& reply, std::vector<MemberInfo>* members) {
        const Error error = PromoteError(reply);
        if (error != Error::kOk) return error;
        return ParseMembers(reply.body, members).ok() ? Error::kOk : Error::kNoLeader;
      },
      std::move(done));
}

void PeerClient::PostJson(const std::string& url, JsonRequest json, Duration timeout,
                          JsonDone done) {
  const Request request = {.method = "POST",
                           .path = std::move(json.path),
                           .headers = {{"Content-Type", "application/json"}},
                           .body = std::move(json.body),
                           .max_reply_bytes = json.max_reply_bytes,
                           .remote_address = std::move(json.remote_address)};
  QueryJson(url, request, timeout, [done = std::move(done)](StatusOr<http::Reply> reply) {
    reply.ok() ? done(std::move(reply->body)) : done(reply.status());
  });
}

void PeerClient::GetIncarnation(const std::string& url, Duration timeout, JsonDone done) {
  // A pooled connection may still lead to a host that no longer has the address.
  const Request request = {.method = "GET",
                           .path = StrCat("/raft/probing?", kIncarnationQuery),
                           .max_reply_bytes = kMaxTopicBytes,
                           .may_repeat = false};
  QueryJson(url, request, timeout, [done = std::move(done)](StatusOr<http::Reply> reply) {
    reply.ok() ? done(std::move(reply->body)) : done(reply.status());
  });
}

void PeerClient::Fetch(const Urls& urls, Topic topic, ClusterId cluster, Duration timeout,
                       JsonDone done) {
  if (urls.empty()) return done(Unusable("no peer URL to query"));
  FetchFrom(InDialOrder(urls), 0, topic, cluster, timeout, std::move(done));
}

void PeerClient::FetchFrom(const Urls& urls, size_t index, Topic topic, ClusterId cluster,
                           Duration timeout, JsonDone done) {
  const TopicRoute route = RouteOf(topic);
  const Request request = {
      .method = route.method, .path = std::string(route.path), .max_reply_bytes = kMaxTopicBytes};
  const auto take = [=, this, done = std::move(done)](StatusOr<http::Reply> reply) {
    // A member that has yet to join has no cluster ID to compare.
    if (reply.ok() && route.has_cluster_id && cluster != ClusterId(0) &&
        OwnRouteError(*reply, cluster) != Error::kOk) {
      reply = Unusable(kClusterIdMismatch);
    }
    if (reply.ok()) {
      NoteSuccess(urls, index);
      return done(std::move(reply->body));
    }
    if (index + 1 == urls.size() || absl::IsCancelled(reply.status()) ||
        absl::IsUnimplemented(reply.status())) {
      return done(WithContext(reply.status(), urls[index]));
    }
    FetchFrom(urls, index + 1, topic, cluster, timeout, done);
  };
  QueryJson(urls[index], request, timeout, take);
}

void PeerClient::QueryJson(const std::string& url, const Request& request, Duration timeout,
                           http::Client::Done done) {
  const auto take = [done = std::move(done)](StatusOr<http::Reply> reply) {
    if (!reply.ok()) return done(reply.status());
    if (reply->status == http::kNotFound) {
      return done(absl::UnimplementedError(UnexpectedStatus(*reply).message()));
    }
    if (reply->status != http::kOk) return done(UnexpectedStatus(*reply));
    done(std::move(reply));
  };
  if (!io_.loop().Post(
          [this, url, request, timeout, take] { Query(url, request, timeout, take); })) {
    take(absl::CancelledError("canceled"));
  }
}

PeerClient::Request PeerClient::LeaseRequest(std::string path, std::string body) {
  return {.method = "POST",
          .path = std::move(path),
          .headers = {{"Content-Type", "application/protobuf"}},
          .body = std::move(body),
          .max_reply_bytes = kMaxLeaseReplyBytes};
}

void PeerClient::RenewLease(const Urls& urls, LeaseId id, Duration timeout,
                            Completion<int64_t> done) {
  const TimePoint deadline = SystemClock().Now() + timeout;
  const bool posted = io_.loop().Post([this, urls = urls, id, deadline, done]() mutable {
    renewals_.Renew(urls, id, deadline, std::move(done));
  });
  if (!posted) done({.error = Error::kStopped});
}

void PeerClient::PrepareRenewals(const std::string& url, Duration round_trip) {
  io_.loop().Post([this, url, round_trip] {
    const size_t batches = renewals_.SetRoundTrip(url, round_trip);
    if (round_trip < kDistantPeer) return;
    // The series itself occupies one connection.
    QueryInSeries(url,
                  {.method = "GET",
                   .path = "/raft/probing",
                   .max_reply_bytes = kMaxTopicBytes,
                   .is_renewal = true,
                   .spare_connections = batches},
                  batches + 1);
  });
}

void PeerClient::QueryInSeries(const std::string& url, const Request& request, size_t times) {
  Query(url, request, http::kIdleConnection,
        [this, url, request, times](const StatusOr<http::Reply>& reply) {
          if (reply.ok() && times > 1) QueryInSeries(url, request, times - 1);
        });
}

// etcd responds with 404, which here does not mean that a lease is missing. A proxy may respond
// with anything, so every unexpected response means that batches are not supported.
void PeerClient::SendRenewalBatch(const Urls& urls, std::vector<LeaseId> ids, Duration timeout,
                                  Completion<RenewalBatcher::Results> done) {
  Request request = {.method = "POST",
                     .path = kRenewalBatchPath,
                     .headers = {{"Content-Type", "application/octet-stream"}},
                     .body = EncodeRenewalBatch(ids),
                     .is_renewal = true};
  QueryUntil<RenewalBatcher::Results>(
      urls, std::move(request), timeout,
      [ids = std::move(ids)](const http::Reply& reply, RenewalBatcher::Results* results) {
        const Error error = LeaseError(reply);
        if (error == Error::kNotPrimaryLessor) return error;
        if (error == Error::kOk) *results = DecodeRenewalResults(ids, reply.body);
        return Error::kOk;
      },
      std::move(done));
}

void PeerClient::SendRenewal(const Urls& urls, LeaseId id, Duration timeout,
                             Completion<int64_t> done) {
  etcdserverpb::LeaseKeepAliveRequest message;
  message.set_id(id.value());
  Request request = LeaseRequest("/leases", SerializeBounded(message));
  request.is_renewal = true;
  QueryUntil<int64_t>(
      urls, std::move(request), timeout,
      [id](const http::Reply& reply, int64_t* ttl_seconds) {
        const Error error = LeaseError(reply);
        etcdserverpb::LeaseKeepAliveResponse response;
        if (error != Error::kOk) return error;
        if (!response.ParseFromString(reply.body) || response.id() != id.value()) {
          return Error::kNoLeader;
        }
        *ttl_seconds = response.ttl();
        return Error::kOk;
      },
      std::move(done));
}

void PeerClient::LeaseTimeToLive(const Urls& urls, LeaseId id, bool keys, Duration timeout,
                                 Completion<LeaseTtl> done) {
  leasepb::LeaseInternalRequest message;
  message.mutable_leasetimetoliverequest()->set_id(id.value());
  message.mutable_leasetimetoliverequest()->set_keys(keys);
  QueryUntil<LeaseTtl>(
      urls, LeaseRequest("/leases/internal", SerializeBounded(message)), timeout,
      [id](const http::Reply& reply, LeaseTtl* ttl) {
        const Error error = LeaseError(reply);
        leasepb::LeaseInternalResponse response;
        if (error != Error::kOk) return error;
        if (!response.ParseFromString(reply.body)) return Error::kNoLeader;
        const auto& lease = response.leasetimetoliveresponse();
        if (lease.id() != id.value()) return Error::kNoLeader;
        *ttl = {.ttl_seconds = lease.ttl(),
                .granted_ttl_seconds = lease.grantedttl(),
                .keys = {lease.keys().begin(), lease.keys().end()}};
        return Error::kOk;
      },
      std::move(done));
}

}  // namespace kvorum::server::peer

#pragma once
// PeerClient sends non-Raft requests to other members' peer URLs. Handler is the server side.
//
// Each method tries the URLs in the order of Options::order until the member responds. If a later
// URL succeeds, it comes first from then on. Connections are reused. Redirects are not followed.
//
// Methods that return a StatusOr block for up to `timeout` per URL, as in etcd. Call them on a
// thread that may block (bootstrap, read pool, monitors), never on a stage or an I/O thread. The
// other methods are asynchronous and call `done` once, within `timeout` in total. `done` usually
// runs on the client's own thread and must not block.
//
// Errors: Unavailable if no URL returned a usable response, and DeadlineExceeded if the last URL
// timed out. The message gives the URL and the cause. An error named in a response is returned as
// an Error.
//
// Thread-safe. Follows etcd server/etcdserver/cluster_util.go, corrupt.go, lease/leasehttp/http.go.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/status.h"
#include "base/types.h"
#include "net/http/client/client.h"
#include "net/http/client/client_connection.h"
#include "net/http/io_loop.h"
#include "net/http/message.h"
#include "server/errors.h"
#include "server/member.h"
#include "server/peer/handler.h"
#include "server/peer/link/url_picker.h"
#include "server/peer/peers.h"
#include "server/peer/requests/renewal_batcher.h"

namespace kvorum::server::peer {

struct JsonRequest {
  std::string path;
  std::string body;
  size_t max_reply_bytes = 0;
  std::string remote_address;  // See http::DialOptions.
};

class PeerClient {
 public:
  struct Options {
    Duration dial_timeout = std::chrono::seconds(2);
    http::DialOptions dial;
    UrlOrder* order = nullptr;  // If null, the URLs are tried as given. It must outlive Stop.
  };
  using Urls = std::vector<std::string>;
  // Renewals have their own connections and queue, so that they never wait behind other requests.
  // The limits apply to each member. The connections of four followers and their Raft streams stay
  // below the leader's limit of 1,024.
  static constexpr size_t kMaxRenewalConnections = 128;
  static constexpr size_t kMaxOtherConnections = 64;
  // Maximum number of pending renewals, and of other pending requests that complete with an Error.
  static constexpr size_t kMaxQueries = 4096;
  // Below this round trip, a new connection delays a renewal too little to keep one open.
  static constexpr Duration kDistantPeer = std::chrono::microseconds(1500);

  explicit PeerClient(const Options& options);
  ~PeerClient() { Stop(); }
  PeerClient(const PeerClient&) = delete;
  PeerClient& operator=(const PeerClient&) = delete;

  // GET /members.
  StatusOr<Peers::Cluster> GetMembers(const Urls& urls, Duration timeout,
                                      Peers::Silence silence = Peers::Silence::kLogged);
  // GET /version. Undecided versions are returned verbatim, as "not_decided" and "unknown".
  StatusOr<Versions> GetVersions(const Urls& urls, Duration timeout);
  // Returns OK if the member completes a linearizable read. It uses GET /downgrade/enabled, which
  // etcd since 3.5 and every kvorum serve after such a read, and without authentication.
  Status LinearizableRead(const Urls& urls, Duration timeout);

  // GET /members/hashkv. kCompacted, kFutureRevision and kClusterIdMismatch are returned in the
  // Response, and all other failures in the Status.
  StatusOr<Response<HashKvResult>> HashKv(const Urls& urls, ClusterId cluster, Revision revision,
                                          Duration timeout);

  // The following methods can also fail with kStopped, or with kTooManyRequests beyond
  // kMaxQueries.

  // GET /members/digest. Fails with kUnimplemented if the member lacks that route,
  // kClusterIdMismatch, kTimeout, or kNoLeader (no usable response).
  void GetDigest(const Urls& urls, ClusterId cluster, Duration timeout,
                 Completion<DigestReport> done);
  // POST /members/promote/<id> with the caller's token, which may be empty. kMemberNotFound,
  // kMemberNotLearner and kLearnerNotReady are final. kTimeout (local or remote) and kNoLeader (no
  // usable response) are retryable. Other errors come from PromoteFailureOf. The request is sent at
  // most once.
  void PromoteMember(const Urls& urls, MemberId id, const std::string& token, Duration timeout,
                     Completion<std::vector<MemberInfo>> done);
  // Renews in a batch (renewal_batcher.h), or with POST /leases. kLeaseNotFound is final. kTimeout,
  // kTimeoutWaitAppliedIndex, kNotPrimaryLessor and kNoLeader (no usable response) are retryable.
  void RenewLease(const Urls& urls, LeaseId id, Duration timeout, Completion<int64_t> done);
  // If the leader at `url` is distant, opens or refreshes the connections that renewals need, and
  // lets as many batches run at once. A new connection costs up to two further round trips. Call it
  // more often than http::kIdleConnection.
  void PrepareRenewals(const std::string& url, Duration round_trip);
  // POST /leases/internal. Fails with the same errors as RenewLease.
  void LeaseTimeToLive(const Urls& urls, LeaseId id, bool keys, Duration timeout,
                       Completion<LeaseTtl> done);

  // Calls `done` once with the response's body, within `timeout`, on any thread. The request may
  // arrive twice. The error is Unimplemented if the server does not know the path.
  using JsonDone = std::function<void(StatusOr<std::string> body)>;
  void PostJson(const std::string& url, JsonRequest json, Duration timeout, JsonDone done);
  // See PeerSource::Fetch.
  void Fetch(const Urls& urls, Topic topic, ClusterId cluster, Duration timeout, JsonDone done);
  // Like PostJson. The body is the incarnation (identity.h), if this release responds at `url`.
  void GetIncarnation(const std::string& url, Duration timeout, JsonDone done);

  // Fails all pending and future requests immediately with Cancelled or kStopped. Returns after the
  // last `done` has returned. Must not be called on the client's own thread.
  void Stop() { io_.Stop(); }

 private:
  struct Request {
    std::string_view method;
    std::string path;
    http::Headers headers;
    std::string body;
    size_t max_reply_bytes = 1 << 20;  // Small, because parsed JSON takes many times its size.
    bool may_repeat = true;
    bool is_renewal = false;
    size_t spare_connections = 0;  // See http::Client::Call.
    std::string remote_address;
    Duration response_timeout = Duration::max();  // It applies once the request has been sent.
    std::shared_ptr<bool> sent;                   // Required unless `may_repeat`.
  };
  struct Round;
  static Request LeaseRequest(std::string path, std::string body);
  // The senders of `renewals_`.
  void SendRenewalBatch(const Urls& urls, std::vector<LeaseId> ids, Duration timeout,
                        Completion<RenewalBatcher::Results> done);
  void SendRenewal(const Urls& urls, LeaseId id, Duration timeout, Completion<int64_t> done);
  // Sends `request` `times` times, one after another, unless one fails.
  void QueryInSeries(const std::string& url, const Request& request, size_t times);

  Urls InDialOrder(const Urls& urls) const;
  // Records that `urls[index]` has worked, after the URLs before it have failed.
  void NoteSuccess(const Urls& urls, size_t index) const;
  // Continues a Fetch at `urls[index]`.
  void FetchFrom(const Urls& urls, size_t index, Topic topic, ClusterId cluster, Duration timeout,
                 JsonDone done);

  // Sends `request` to one URL. Must run on the event loop's thread.
  void Query(const std::string& url, const Request& request, Duration timeout,
             http::Client::Done done);
  // Like Query, for any thread. It fails unless the status is 200.
  void QueryJson(const std::string& url, const Request& request, Duration timeout,
                 http::Client::Done done);
  // The blocking form of Query, for any other thread.
  StatusOr<http::Reply> QueryAndWait(const std::string& url, const Request& request,
                                     Duration timeout);
  // Tries each URL in turn until `take` accepts a response. Otherwise returns the last error from
  // `take` or from the connection. Logs each failure with the message `error_text`, unless that is
  // empty.
  Status QueryEach(const Urls& urls, const Request& request, Duration timeout,
                   const std::function<Status(const http::Reply&)>& take,
                   std::string_view error_text = "failed to reach the peer URL");
  // The asynchronous form of QueryEach, with one timeout for all URLs. `take` parses a response
  // into a T or returns an error.
  template <typename T>
  void QueryUntil(const Urls& urls, Request request, Duration timeout,
                  std::function<Error(const http::Reply&, T*)> take, Completion<T> done);
  void Begin(const std::shared_ptr<Round>& round);
  void QueryNext(const std::shared_ptr<Round>& round);
  void End(const Round& round, Error error);

  const Options options_;
  http::IoThread io_{"peer-ask"};
  http::Client client_;
  http::Client renewal_client_;
  RenewalBatcher renewals_;
  // Counts the pending rounds by lowest URL and Request::is_renewal. Used on the loop's thread.
  std::map<std::pair<std::string, bool>, size_t> in_progress_;
};

}  // namespace kvorum::server::peer

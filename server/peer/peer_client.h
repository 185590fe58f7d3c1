#pragma once
// PeerClient: questions to other members over their peer URLs. The answering side is Handler.
//
// Each call asks the URLs in the order given until one gives an answer that counts. Those that
// return a Status block, at most `timeout` for each URL (as in etcd), so they belong on a thread
// that may wait (bootstrap, read pool, monitors), never on a stage or an IO thread. The others call
// `done` with an Error once, within `timeout` in all; as a rule on the client's own thread, which
// it must not block. Connections are kept for the next question. Redirects are not followed.
//
// Errors: Unavailable if nobody answered in a usable way, DeadlineExceeded if time ran out on the
// last URL; the text tells why and where. An error that an answer names comes back as an Error.
//
// Threads: every method on any thread. Follows etcd server/etcdserver/cluster_util.go, corrupt.go,
// lease/leasehttp/http.go.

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
#include "server/errors.h"
#include "server/http/client.h"
#include "server/http/client_connection.h"
#include "server/http/io_loop.h"
#include "server/http/message.h"
#include "server/membership/member.h"
#include "server/peer/handler.h"
#include "server/peer/peers.h"

namespace kvorum::server::peer {

class PeerClient {
 public:
  struct Options {
    Duration dial_timeout = std::chrono::seconds(2);
    http::DialOptions dial;
  };
  using Urls = std::vector<std::string>;
  // Renewals have their own connections and queue, so that they never wait behind other requests.
  // The limits apply to each member. The connections of four followers and their Raft streams stay
  // below the leader's limit of 1,024.
  static constexpr size_t kMaxRenewalConnections = 128;
  static constexpr size_t kMaxOtherConnections = 64;
  // Maximum number of pending renewals, and of other pending requests that complete with an Error.
  static constexpr size_t kMaxQuestions = 4096;

  explicit PeerClient(const Options& options);
  ~PeerClient() { Stop(); }
  PeerClient(const PeerClient&) = delete;
  PeerClient& operator=(const PeerClient&) = delete;

  // GET /members.
  StatusOr<Peers::Cluster> GetMembers(const Urls& urls, Duration timeout,
                                      Peers::Silence silence = Peers::Silence::kLogged);
  // GET /version. An undecided version comes back as it is sent, "not_decided" and "unknown".
  StatusOr<Versions> GetVersions(const Urls& urls, Duration timeout);

  // GET /members/hashkv. The answer's error is kCompacted, kFutureRevision, kClusterIdMismatch; any
  // other failure is the Status.
  StatusOr<Answer<HashKvResult>> HashKv(const Urls& urls, ClusterId cluster, Revision revision,
                                        Duration timeout);

  // Each of the following may be kTooManyRequests, beyond kMaxQuestions, and kStopped.

  // POST /members/promote/<id>, with the caller's token (may be empty). kMemberNotFound,
  // kMemberNotLearner and kLearnerNotReady are final; kTimeout (time ran out, or the other side's
  // did) and kNoLeader (no usable answer) may be tried again. PromoteFailureOf gives other errors.
  void PromoteMember(const Urls& urls, MemberId id, const std::string& token, Duration timeout,
                     Completion<std::vector<MemberInfo>> done);
  // POST /leases. kLeaseNotFound is final; kTimeout (time ran out), kTimeoutWaitAppliedIndex,
  // kNotPrimaryLessor and kNoLeader (nobody answered) may be tried again.
  void RenewLease(const Urls& urls, LeaseId id, Duration timeout, Completion<int64_t> done);
  // POST /leases/internal; the same errors.
  void LeaseTimeToLive(const Urls& urls, LeaseId id, bool keys, Duration timeout,
                       Completion<LeaseTtl> done);

  // Calls under way and those to come fail at once with Cancelled (as an Error: kStopped). Returns
  // when the last `done` has. Not on the client's own thread.
  void Stop() { io_.Stop(); }

 private:
  struct Request {
    std::string_view method;
    std::string path;
    http::Headers headers;
    std::string body;
    size_t max_reply_bytes = 1 << 20;  // of JSON, which takes many times as much once parsed
    bool may_repeat = true;
    bool is_renewal = false;
  };
  struct Round;
  static Request LeaseRequest(std::string path, std::string body);

  // Of one URL, on the loop's thread.
  void Ask(const std::string& url, const Request& request, Duration timeout,
           http::Client::Done done);
  // The same, on any other.
  StatusOr<http::Reply> AskAndWait(const std::string& url, const Request& request,
                                   Duration timeout);
  // Of one URL after the other, until `take` is content with an answer; its last complaint, or that
  // of the connection. Complaints are logged as `complaint`; empty: not at all.
  Status AskEach(const Urls& urls, const Request& request, Duration timeout,
                 const std::function<Status(const http::Reply&)>& take,
                 std::string_view complaint = "failed to reach the peer URL");
  // The same within one time for all, and without waiting. `take` makes a T of an answer, or says
  // why not.
  template <typename T>
  void AskUntil(const Urls& urls, Request request, Duration timeout,
                std::function<Error(const http::Reply&, T*)> take, Completion<T> done);
  void Begin(const std::shared_ptr<Round>& round);
  void AskNext(const std::shared_ptr<Round>& round);
  void End(const Round& round, Error error);

  http::IoThread io_{"peer-ask"};
  http::Client client_;
  http::Client renewal_client_;
  // Counts the pending rounds by first URL and Request::is_renewal. Used on the loop's thread.
  std::map<std::pair<std::string, bool>, size_t> under_way_;
};

}  // namespace kvorum::server::peer

#pragma once
// The messages of --auto-join and their JSON encoding. Every message carries the state of its
// sender, so a request and its response tell both sides where the other one stands.
//
// The parsers ignore unknown fields, and return InvalidArgument for anything else that is invalid.
// Their results hold only valid UTF-8 and normalized URLs.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "server/member.h"

namespace kvorum::join {

inline constexpr size_t kMaxListItems = 128;

enum class Phase {
  kEmpty,     // The member has no WAL.
  kPrepared,  // It has a WAL without data, and has not started Raft.
  kRunning,
  kDamaged,  // Its files failed a checksum, or lack entries that it has acknowledged.
};

struct State {
  Phase phase = Phase::kEmpty;
  // In kEmpty and kDamaged, the ID that the member will have.
  MemberId id;
  std::string name;
  std::vector<std::string> peer_urls;
  ClusterId cluster;  // 0 in kEmpty and kDamaged.
  // False if the Raft log holds at most the entries that founding members write themselves.
  bool has_data = false;
  MemberId leader;
  std::vector<server::MemberInfo> members;
  // In kEmpty: ConfirmationText (decision.h), if the member is willing to found a cluster.
  std::string confirmed_list;
  bool recovering = false;  // In kEmpty: see recovery.h.
  bool replaying = false;   // In kRunning: `members` may lack changes that the WAL has committed.
  bool cluster_exists = false;     // In kEmpty and kPrepared: it has --cluster-exists.
  uint64_t size = 0;               // --auto-join-size.
  std::vector<MemberId> replaced;  // In kRunning: see replaced_members.h.
  bool stopping = false;           // In kRunning: no other voter may rely on it (service/stop.h).

  friend bool operator==(const State&, const State&) = default;
};

// A client's request to drain a member (drain.h). The member that forwards it has authorized it.
struct DrainRequest {
  std::string member;  // A name, or an ID in hex.
  // The client, as in server::Caller.
  std::string user;
  std::string certificate_name;
  std::string address;
};

// The fields of kvorumpb.DrainResponse.
struct DrainState {
  MemberId id;
  bool removed = false;
  bool refused = false;
  std::string detail;
};

struct Request {
  State sender;
  std::string token_digest;
  // False if the sender only requests the receiver's state. Otherwise it asks the leader of
  // `cluster` to remove `former`, if that is set, and to add the sender unless it is damaged.
  bool join = false;
  ClusterId cluster;
  MemberId former;
  int64_t max_learners = 0;
  std::string server_version;
  std::string obstacle;  // Why the sender could not take a free place, if it knows a reason.
  std::optional<DrainRequest> drain;
  bool waits_to_stop = false;  // The sender delays its stop until a stopped voter is replaced.
};

// The reasons for which a member waits.
enum class Reason {
  kStarting,
  kNoList,
  kNotListed,
  kSingleMember,
  kWrongSize,
  kPeerUnreachable,
  kSettingsDiffer,
  kPeerHasData,
  kDifferentClusters,
  kUnsupportedMember,
  kNoLeader,
  kQuorumLost,
  kFormerMemberActive,
  kLearnerLimit,
  kUrlUnverified,
  kRefused,
  kClusterFull,
  // A leader never sends these. 0.5.0 would reject a reason that it does not know.
  kBackupExists,
  kBackupFailed,
  kRestoring,
  kClusterExists,
  kIdUnverified,
  kCannotStart,
  kQuotaTooLow,
};
std::string_view NameOf(Reason reason);
// Returns the Request::obstacle of a member that waits. It is empty for a spare or a normal start.
std::string ObstacleText(Reason reason, const std::string& detail);

// The leader's response to a join request.
struct Verdict {
  enum class Kind {
    kWait,
    kConfirmFormer,  // The sender must record `member` as its former self, and name it next time.
    kRemoved,        // The removal of the damaged sender's former self has committed.
    kNotAMember,     // An operator has removed the sender.
    kAssigned,       // `member` was added for the sender with `member add --learner`.
  };
  Kind kind = Kind::kWait;
  server::MemberInfo member;
  Reason reason = Reason::kStarting;  // For kWait, as is `detail`.
  std::string detail;
};

struct Response {
  State sender;
  bool same_token = false;
  std::vector<std::string> known_urls;  // For a recovering member: the sender's View::others.
  Verdict verdict;
  std::optional<DrainState> drain;
};

std::string Encode(const Request& request);
std::string Encode(const Response& response);
StatusOr<Request> ParseRequest(std::string_view json);
StatusOr<Response> ParseResponse(std::string_view json);

}  // namespace kvorum::join

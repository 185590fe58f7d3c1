#include "server/error_text.h"

namespace kvorum::server {

std::string_view TextOf(Error error) {
  switch (error) {
    case Error::kKeyNotFound:
      return "etcdserver: key not found";
    case Error::kCompacted:
      return "mvcc: required revision has been compacted";
    case Error::kFutureRevision:
      return "mvcc: required revision is a future revision";
    case Error::kNoSpace:
      return "etcdserver: no space";
    case Error::kCorrupt:
      return "etcdserver: corrupt cluster";
    case Error::kLeaseNotFound:
      return "lease not found";
    case Error::kLeaseExists:
      return "lease already exists";
    case Error::kLeaseTtlTooLarge:
      return "too large lease TTL";
    case Error::kNotPrimaryLessor:
      return "not a primary lessor";
    case Error::kUserEmpty:
      return "auth: user name is empty";
    case Error::kUserNotFound:
      return "auth: user not found";
    case Error::kPermissionDenied:
      return "auth: permission denied";
    case Error::kInvalidAuthToken:
      return "auth: invalid auth token";
    case Error::kAuthOldRevision:
      return "auth: revision in header is old";
    case Error::kTokenVerifyOnly:
      return "auth: token signing attempted with verify-only key";
    case Error::kMemberNotEnoughStarted:
      return "etcdserver: re-configuration failed due to not enough started members";
    case Error::kMemberNotFound:
      return "membership: ID not found";
    case Error::kMemberNotLearner:
      return "membership: can only promote a learner member";
    case Error::kLearnerNotReady:
      return "etcdserver: can only promote a learner member which is in sync with leader";
    case Error::kTooManyRequests:
      return "etcdserver: too many requests";
    case Error::kNoLeader:
      return "etcdserver: no leader";
    case Error::kNotLeader:
      return "etcdserver: not leader";
    case Error::kLeaderChanged:
      return "etcdserver: leader changed";
    case Error::kStopped:
    case Error::kRemoved:
      return "etcdserver: server stopped";
    case Error::kTimeout:
      return "etcdserver: request timed out";
    case Error::kTimeoutDueToLeaderFail:
      return "etcdserver: request timed out, possibly due to previous leader failure";
    case Error::kTimeoutDueToConnectionLost:
      return "etcdserver: request timed out, possibly due to connection lost";
    case Error::kTimeoutWaitAppliedIndex:
      return "waiting for node to catch up its applied index has timed out";
    case Error::kTimeoutLeaderTransfer:
      return "etcdserver: request timed out, leader transfer took too long";
    case Error::kUnhealthy:
      return "etcdserver: unhealthy cluster";
    case Error::kDeadlineExceeded:
      return "context deadline exceeded";
    case Error::kProposalDropped:
      return "raft proposal dropped";
    case Error::kRebuilding:
      return "etcdserver: this member is building its database from a snapshot";
    case Error::kDiskStalled:
      return "etcdserver: this member's disk has stalled";
    case Error::kDiskExhausted:
      return "etcdserver: this member's disk is full";
    case Error::kEmptyBootstrap:
      return "etcdserver: this member bootstrapped empty, and a member with other data rejects it; "
             "run kvorumctl status";
    case Error::kOutvoted:
      return "etcdserver: this member's data differs from the majority's; run kvorumctl status";
    case Error::kNotRecorded:
      return "etcdserver: the audit log cannot be written";
    default:
      return "etcdserver: internal error";
  }
}

}  // namespace kvorum::server

#include "api/wire/errors.h"

#include "base/strings.h"

namespace kvorum::api {
namespace {

// Go's names, indexed by code.
constexpr const char* kCodeNames[] = {
    "OK",       "Canceled",       "Unknown",          "InvalidArgument",   "DeadlineExceeded",
    "NotFound", "AlreadyExists",  "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
    "Aborted",  "OutOfRange",     "Unimplemented",    "Internal",          "Unavailable",
    "DataLoss", "Unauthenticated"};

}  // namespace

const char* NameOf(grpc::StatusCode code) { return kCodeNames[code]; }

std::string GoErrorText(const grpc::Status& status) {
  return StrCat("rpc error: code = ", NameOf(status.error_code()),
                " desc = ", status.error_message());
}

ErrorEntry DescribeError(server::Error error) {
  using grpc::StatusCode;
  using server::Error;
  // In the order of server/errors.h; -Wswitch names a missing one.
  switch (error) {
    case Error::kOk:
      return {StatusCode::OK, ""};
    case Error::kEmptyKey:
      return {StatusCode::INVALID_ARGUMENT, "etcdserver: key is not provided"};
    case Error::kKeyNotFound:
      return {StatusCode::INVALID_ARGUMENT, "etcdserver: key not found"};
    case Error::kValueProvided:
      return {StatusCode::INVALID_ARGUMENT, "etcdserver: value is provided"};
    case Error::kLeaseProvided:
      return {StatusCode::INVALID_ARGUMENT, "etcdserver: lease is provided"};
    case Error::kTooManyOps:
      return {StatusCode::INVALID_ARGUMENT, "etcdserver: too many operations in txn request"};
    case Error::kDuplicateKey:
      return {StatusCode::INVALID_ARGUMENT, "etcdserver: duplicate key given in txn request"};
    case Error::kInvalidClientApiVersion:
      return {StatusCode::INVALID_ARGUMENT, "etcdserver: invalid client api version"};
    case Error::kInvalidSortOption:
      return {StatusCode::INVALID_ARGUMENT, "etcdserver: invalid sort option"};
    case Error::kCompacted:
      return {StatusCode::OUT_OF_RANGE, "etcdserver: mvcc: required revision has been compacted"};
    case Error::kFutureRevision:
      return {StatusCode::OUT_OF_RANGE, "etcdserver: mvcc: required revision is a future revision"};
    case Error::kNoSpace:
      return {StatusCode::RESOURCE_EXHAUSTED, "etcdserver: mvcc: database space exceeded"};
    case Error::kCorrupt:
      return {StatusCode::DATA_LOSS, "etcdserver: corrupt cluster"};
    case Error::kLeaseNotFound:
      return {StatusCode::NOT_FOUND, "etcdserver: requested lease not found"};
    case Error::kLeaseExists:
      return {StatusCode::FAILED_PRECONDITION, "etcdserver: lease already exists"};
    case Error::kLeaseTtlTooLarge:
      return {StatusCode::OUT_OF_RANGE, "etcdserver: too large lease TTL"};
    case Error::kNotPrimaryLessor:
      return {StatusCode::UNKNOWN, "not a primary lessor"};
    case Error::kWatchCanceled:
      return {StatusCode::CANCELLED, "etcdserver: watch canceled"};
    case Error::kRootUserNotExist:
      return {StatusCode::FAILED_PRECONDITION, "etcdserver: root user does not exist"};
    case Error::kRootRoleNotExist:
      return {StatusCode::FAILED_PRECONDITION, "etcdserver: root user does not have root role"};
    case Error::kUserAlreadyExists:
      return {StatusCode::FAILED_PRECONDITION, "etcdserver: user name already exists"};
    case Error::kUserEmpty:
      return {StatusCode::INVALID_ARGUMENT, "etcdserver: user name is empty"};
    case Error::kUserNotFound:
      return {StatusCode::FAILED_PRECONDITION, "etcdserver: user name not found"};
    case Error::kRoleAlreadyExists:
      return {StatusCode::FAILED_PRECONDITION, "etcdserver: role name already exists"};
    case Error::kRoleNotFound:
      return {StatusCode::FAILED_PRECONDITION, "etcdserver: role name not found"};
    case Error::kRoleEmpty:
      return {StatusCode::INVALID_ARGUMENT, "etcdserver: role name is empty"};
    case Error::kNoPasswordUser:
      return {StatusCode::UNKNOWN,
              "auth: authentication failed, password was given for no password user"};
    case Error::kPermissionNotGiven:
      return {StatusCode::INVALID_ARGUMENT, "etcdserver: permission not given"};
    case Error::kPermissionDenied:
      return {StatusCode::PERMISSION_DENIED, "etcdserver: permission denied"};
    case Error::kRoleNotGranted:
      return {StatusCode::FAILED_PRECONDITION, "etcdserver: role is not granted to the user"};
    case Error::kPermissionNotGranted:
      return {StatusCode::FAILED_PRECONDITION, "etcdserver: permission is not granted to the role"};
    case Error::kAuthNotEnabled:
      return {StatusCode::FAILED_PRECONDITION, "etcdserver: authentication is not enabled"};
    case Error::kAuthFailed:
      return {StatusCode::INVALID_ARGUMENT,
              "etcdserver: authentication failed, invalid user ID or password"};
    case Error::kInvalidAuthToken:
      return {StatusCode::UNAUTHENTICATED, "etcdserver: invalid auth token"};
    case Error::kAuthOldRevision:
      return {StatusCode::INVALID_ARGUMENT, "etcdserver: revision of auth store is old"};
    case Error::kInvalidAuthManagement:
      return {StatusCode::INVALID_ARGUMENT, "etcdserver: invalid auth management"};
    case Error::kTokenVerifyOnly:
      return {StatusCode::UNKNOWN, "auth: token signing attempted with verify-only key"};
    case Error::kMemberExists:
      return {StatusCode::FAILED_PRECONDITION, "etcdserver: member ID already exist"};
    case Error::kPeerUrlExists:
      return {StatusCode::FAILED_PRECONDITION, "etcdserver: Peer URLs already exists"};
    case Error::kMemberNotEnoughStarted:
      return {StatusCode::UNKNOWN,
              "etcdserver: re-configuration failed due to not enough started members"};
    case Error::kMemberOnLoopback:
      return {StatusCode::FAILED_PRECONDITION,
              "etcdserver: re-configuration failed: this member's peer URL is a loopback address, "
              "which a member on another host cannot reach; first change it with `etcdctl member "
              "update ID --peer-urls=http://ADDRESS:2380` and --listen-peer-urls"};
    case Error::kMemberUrlOutdated:
      return {StatusCode::FAILED_PRECONDITION,
              "etcdserver: re-configuration failed: this member's recorded peer URL does not reach "
              "it; first run the `etcdctl member update` command that `kvorumctl status` prints"};
    case Error::kMemberBadUrls:
      return {StatusCode::INVALID_ARGUMENT, "etcdserver: given member URLs are invalid"};
    case Error::kMemberNotFound:
      return {StatusCode::NOT_FOUND, "etcdserver: member not found"};
    case Error::kMemberNotLearner:
      return {StatusCode::FAILED_PRECONDITION, "etcdserver: can only promote a learner member"};
    case Error::kLearnerNotReady:
      return {StatusCode::FAILED_PRECONDITION,
              "etcdserver: can only promote a learner member which is in sync with leader"};
    case Error::kTooManyLearners:
      return {StatusCode::FAILED_PRECONDITION, "etcdserver: too many learner members in cluster"};
    case Error::kClusterIdMismatch:
      return {StatusCode::FAILED_PRECONDITION, "etcdserver: cluster ID mismatch"};
    case Error::kNotSupportedForLearner:
      return {StatusCode::FAILED_PRECONDITION, "etcdserver: rpc not supported for learner"};
    case Error::kBadLeaderTransferee:
      return {StatusCode::FAILED_PRECONDITION, "etcdserver: bad leader transferee"};
    case Error::kRequestTooLarge:
      return {StatusCode::INVALID_ARGUMENT, "etcdserver: request is too large"};
    case Error::kTooManyRequests:
      return {StatusCode::UNKNOWN, "etcdserver: too many requests"};
    case Error::kNoLeader:
      return {StatusCode::UNAVAILABLE, "etcdserver: no leader"};
    case Error::kNotLeader:
      return {StatusCode::FAILED_PRECONDITION, "etcdserver: not leader"};
    case Error::kLeaderChanged:
      return {StatusCode::UNAVAILABLE, "etcdserver: leader changed"};
    case Error::kNotCapable:
      return {StatusCode::FAILED_PRECONDITION, "etcdserver: not capable"};
    case Error::kStopped:
    case Error::kRemoved:
      return {StatusCode::UNAVAILABLE, "etcdserver: server stopped"};
    case Error::kTimeout:
      return {StatusCode::UNAVAILABLE, "etcdserver: request timed out"};
    case Error::kTimeoutDueToLeaderFail:
      return {StatusCode::UNAVAILABLE,
              "etcdserver: request timed out, possibly due to previous leader failure"};
    case Error::kTimeoutDueToConnectionLost:
      return {StatusCode::UNAVAILABLE,
              "etcdserver: request timed out, possibly due to connection lost"};
    case Error::kTimeoutWaitAppliedIndex:
      return {StatusCode::UNAVAILABLE,
              "etcdserver: request timed out, waiting for the applied index took too long"};
    case Error::kTimeoutLeaderTransfer:
      return {StatusCode::UNKNOWN, "etcdserver: request timed out, leader transfer took too long"};
    case Error::kUnhealthy:
      return {StatusCode::UNAVAILABLE, "etcdserver: unhealthy cluster"};
    case Error::kCanceled:
      return {StatusCode::CANCELLED, "etcdserver: request canceled"};
    case Error::kContextCanceled:
      return {StatusCode::CANCELLED, "context canceled"};
    case Error::kDeadlineExceeded:
      return {StatusCode::DEADLINE_EXCEEDED, "context deadline exceeded"};
    case Error::kProposalDropped:
      return {StatusCode::UNKNOWN, "raft proposal dropped"};
    case Error::kUnimplemented:
      return {StatusCode::UNIMPLEMENTED, "etcdserver: not implemented by this server"};
    case Error::kDiskFull:
      return {StatusCode::UNKNOWN, "etcdserver: no space left on device"};
    case Error::kRebuilding:
      return {StatusCode::UNAVAILABLE,
              "etcdserver: this member is building its database from a snapshot"};
    case Error::kDiskStalled:
      // clientv3 retries reads and resumes watches after this code, unless the text is kNoLeader's.
      return {StatusCode::UNAVAILABLE, "etcdserver: this member's disk has stalled"};
    case Error::kDiskExhausted:
      return {StatusCode::UNAVAILABLE, "etcdserver: this member's disk is full"};
    case Error::kEmptyBootstrap:
      return {
          StatusCode::UNAVAILABLE,
          "etcdserver: this member bootstrapped empty, and a member with other data rejects it; "
          "run kvorumctl status"};
    case Error::kOutvoted:
      return {StatusCode::UNAVAILABLE,
              "etcdserver: this member's data differs from the majority's; run kvorumctl status"};
    case Error::kRefused:
      return {StatusCode::RESOURCE_EXHAUSTED, "etcdserver: the write was refused"};
    case Error::kNotRecorded:
      return {StatusCode::UNAVAILABLE, "etcdserver: the audit log cannot be written"};
    case Error::kInternal:
      return {StatusCode::INTERNAL, "etcdserver: internal error, see the server's log"};
  }
  return {StatusCode::INTERNAL, "etcdserver: unknown error"};
}

grpc::Status ToStatus(server::Error error) {
  if (error == server::Error::kOk) return grpc::Status::OK;
  const ErrorEntry entry = DescribeError(error);
  return grpc::Status(entry.code, std::string(entry.text));
}

}  // namespace kvorum::api

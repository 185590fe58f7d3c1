#pragma once
// All errors that can be reported to a client, by etcd's names (etcd api/v3rpc/rpctypes/error.go).
// The server and its modules return these values. api/wire/errors.cc maps them to gRPC codes and
// texts for clients, and error_text.h to texts for the server log and for peers.

namespace kvorum::server {

enum class Error {
  kOk = 0,
  // Request validation.
  kEmptyKey,
  kKeyNotFound,
  kValueProvided,
  kLeaseProvided,
  kTooManyOps,
  kDuplicateKey,
  kInvalidClientApiVersion,
  kInvalidSortOption,
  // Store.
  kCompacted,
  kFutureRevision,
  kNoSpace,
  kCorrupt,
  // Leases.
  kLeaseNotFound,
  kLeaseExists,
  kLeaseTtlTooLarge,
  kNotPrimaryLessor,
  // Watch.
  kWatchCanceled,
  // Users and roles.
  kRootUserNotExist,
  kRootRoleNotExist,
  kUserAlreadyExists,
  kUserEmpty,
  kUserNotFound,
  kRoleAlreadyExists,
  kRoleNotFound,
  kRoleEmpty,
  kNoPasswordUser,
  kPermissionNotGiven,
  kPermissionDenied,
  kRoleNotGranted,
  kPermissionNotGranted,
  kAuthNotEnabled,
  kAuthFailed,
  kInvalidAuthToken,
  kAuthOldRevision,
  kInvalidAuthManagement,
  kTokenVerifyOnly,  // This member has the key to verify tokens, but not the key to sign them.
  // Membership.
  kMemberExists,
  kPeerUrlExists,
  kMemberNotEnoughStarted,
  kMemberOnLoopback,   // A second voter on another host could not reach the first.
  kMemberUrlOutdated,  // Likewise, because the recorded peer URLs do not reach the first.
  kMemberBadUrls,
  kMemberNotFound,
  kMemberNotLearner,
  kLearnerNotReady,
  kTooManyLearners,
  kClusterIdMismatch,
  kNotSupportedForLearner,
  kBadLeaderTransferee,
  // Overload, leadership, timeouts and cancellation.
  kRequestTooLarge,
  kTooManyRequests,
  kNoLeader,
  kNotLeader,
  kLeaderChanged,
  kNotCapable,
  kStopped,
  kRemoved,  // Why a removed member sheds its clients. It has the status of kStopped.
  kTimeout,
  kTimeoutDueToLeaderFail,
  kTimeoutDueToConnectionLost,
  kTimeoutWaitAppliedIndex,
  kTimeoutLeaderTransfer,
  kUnhealthy,
  kCanceled,          // The client cancelled while its write was in progress.
  kContextCanceled,   // The client cancelled while waiting for a read.
  kDeadlineExceeded,  // The client's deadline passed.
  kProposalDropped,
  // This build does not support the operation. It fails with Unimplemented and has no effect.
  kUnimplemented,
  kDiskFull,    // There is not enough disk space to rewrite a store file.
  kRebuilding,  // The store is unreadable while a snapshot from the leader replaces it.
  // The request would wait for a stalled disk. A write has not been proposed.
  kDiskStalled,
  // The request would wait for a full disk of this member. A write has not been proposed.
  kDiskExhausted,
  // The member is quarantined (server/health/quarantine.h). A write has not been proposed.
  kEmptyBootstrap,
  kOutvoted,
  // A WriteCheck has refused the write, and supplies its own status. It has not been proposed.
  kRefused,
  // The ProposalGate could not record the request in time. It has not been proposed.
  kNotRecorded,
  // A bug or disk error that affects only one request.
  kInternal,
};

// Returns true if a request has failed only because of this member's disk.
constexpr bool IsDiskFault(Error error) {
  return error == Error::kDiskStalled || error == Error::kDiskExhausted;
}

constexpr bool IsQuarantine(Error error) {
  return error == Error::kEmptyBootstrap || error == Error::kOutvoted;
}

}  // namespace kvorum::server

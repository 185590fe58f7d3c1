#include "api/services/lease_access.h"

#include "server/auth/permissions.h"

namespace kvorum::api {

using server::Error;

namespace {

Task<Error> CheckReadableKeys(const server::Permissions& permissions,
                              std::span<const LeaseId> leases) {
  for (const LeaseId lease : leases) {
    if (const Error error = permissions.MayReadKeysOf(lease); error != Error::kOk) co_return error;
  }
  co_return Error::kOk;
}

// Yields between steps, so that a lease with many keys does not delay other clients. The read pool
// is not used, because the renewal would wait there behind range reads.
Task<Error> CheckWritableKeys(const server::Permissions& permissions, LeaseId lease,
                              EventLoop& loop) {
  for (server::KeyCursor cursor;;) {
    const Error error = permissions.MayWriteNextKeysOf(lease, &cursor);
    if (error != Error::kOk || cursor.done) co_return error;
    co_await loop.Switch();
  }
}

}  // namespace

// A check of many keys is valid only if the auth revision did not change during it. Otherwise it is
// repeated, and has the result that a later request would have.
template <typename Call, typename Check>
Task<Error> LeaseAccess::Admit(Call& call, const Check& check) {
  const server::AuthStore& auth = server_.auth();
  for (int refreshes = 0; refreshes <= Authenticator::kMaxRefreshes; ++refreshes) {
    const uint64_t revision = auth.revision();
    server::AuthInfo user;
    // A repetition must not wait for Raft, because it would then resume on another thread.
    if (refreshes == 0) {
      const Error identified = co_await authenticator_.Identify(call, &user);
      if (identified != Error::kOk) co_return identified;
    } else {
      user = authenticator_.IdentifyNow(call.context);
    }
    if (!auth.enabled()) co_return Error::kOk;
    if (user.revision == 0) authenticator_.Refresh(call.context, &user);
    if (user.revision == 0) co_return refreshes == 0 ? Error::kUserEmpty : Error::kAuthOldRevision;
    const server::Permissions permissions(auth, server_.lessor(), user);
    const Error error = co_await check(permissions);
    if (auth.revision() == revision) co_return error;
  }
  co_return Error::kAuthOldRevision;
}

Task<Error> LeaseAccess::AdmitRead(UnaryCall& call, std::span<const LeaseId> leases) {
  const auto check = [&](const server::Permissions& permissions) {
    return CheckReadableKeys(permissions, leases);
  };
  co_return co_await Admit(call, check);
}

Error LeaseAccess::MayReadKeysNow(const UnaryCall& call, std::span<const std::string> keys) const {
  const server::AuthStore& auth = server_.auth();
  if (keys.empty() || !auth.enabled()) return Error::kOk;
  server::AuthInfo user = authenticator_.IdentifyNow(call.context);
  if (auth.MayAdminister(user) == Error::kOk) return Error::kOk;
  for (const std::string& key : keys) {
    const auto check = [&] { return auth.MayRead(user, key, {}); };
    const Error error = authenticator_.Authorize(call.context, &user, check);
    if (error != Error::kOk) return error;
  }
  return Error::kOk;
}

Task<Error> LeaseAccess::AdmitRenewal(StreamCall& call, LeaseId lease) {
  const auto check = [&](const server::Permissions& permissions) {
    return CheckWritableKeys(permissions, lease, call.loop());
  };
  co_return co_await Admit(call, check);
}

}  // namespace kvorum::api

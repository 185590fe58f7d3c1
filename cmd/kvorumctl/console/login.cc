#include "cmd/kvorumctl/console/login.h"

#include "base/strings.h"

namespace kvorum::ctl::console {

bool IsTokenRejection(std::string_view error) {
  return error.ends_with("etcdserver: invalid auth token") ||
         error.ends_with("etcdserver: revision of auth store is old") ||
         error.ends_with("etcdserver: user name is empty");
}

StatusOr<std::string> Login::Token(const RequestToken& request_token) {
  {
    absl::MutexLock lock(&mutex_);
    if (token_) return *token_;
    if (clock_->Now() < paused_until_) return rejection_;
  }
  StatusOr<std::string> token = request_token();
  absl::MutexLock lock(&mutex_);
  if (token.ok()) token_ = *token;
  if (!absl::IsInvalidArgument(token.status())) return token;
  paused_until_ = clock_->Now() + kPauseAfterRejection;
  rejection_ = absl::UnauthenticatedError(
      StrCat("kvorumctl cannot log in as the user of --user: ", token.status().message()));
  return rejection_;
}

void Login::Discard(const std::string& rejected) {
  absl::MutexLock lock(&mutex_);
  if (token_ == rejected) token_.reset();
}

}  // namespace kvorum::ctl::console

#include "cmd/kvorumctl/console/sessions.h"

#include <absl/strings/escaping.h>

#include <algorithm>

#include "base/constant_time.h"
#include "base/random.h"

namespace kvorum::ctl::console {
namespace {

constexpr size_t kSecretBytes = 32;

std::string NewSecret() { return absl::BytesToHexString(SecretBytes(kSecretBytes)); }

}  // namespace

Sessions::Sessions() : token_(NewSecret()) {}

std::optional<std::string> Sessions::Open(std::string_view token) {
  if (!ConstantTimeEquals(token, token_)) return std::nullopt;
  token_ = NewSecret();
  if (secrets_.size() == kMaxSessions) secrets_.pop_back();
  return secrets_.emplace_front(NewSecret());
}

bool Sessions::Use(std::string_view secret) {
  const auto found = Find(secret);
  if (found == secrets_.end()) return false;
  secrets_.splice(secrets_.begin(), secrets_, found);
  return true;
}

void Sessions::End(std::string_view secret) {
  if (const auto found = Find(secret); found != secrets_.end()) secrets_.erase(found);
}

std::list<std::string>::iterator Sessions::Find(std::string_view secret) {
  return std::ranges::find_if(
      secrets_, [secret](const auto& known) { return ConstantTimeEquals(secret, known); });
}

}  // namespace kvorum::ctl::console

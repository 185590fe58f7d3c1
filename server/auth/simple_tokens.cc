#include "server/auth/simple_tokens.h"

#include <iterator>

#include "base/check.h"
#include "base/parse_number.h"
#include "base/random.h"
#include "base/strings.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
constexpr size_t kPrefixLength = 16;
// A login adds one token and evicts up to two, and lookups sweep a bounded number periodically. So
// expired tokens do not accumulate, and no single call has to evict a large backlog.
constexpr int kDropsPerLogin = 2;
constexpr int kDropsPerSweep = 1000;
constexpr Duration kSweepInterval = std::chrono::seconds(1);
// A use is not recorded this soon after another, because all event loops may use the same token.
constexpr Duration kLastUseResolution = std::chrono::milliseconds(1);

}  // namespace

SimpleTokens::SimpleTokens(Duration ttl, const Clock* clock) : ttl_(ttl), clock_(clock) {
  CHECK(ttl > Duration::zero());
}

std::string SimpleTokens::NewPrefix() {
  // Rejects byte values beyond the last multiple of the alphabet size, to avoid modulo bias.
  constexpr size_t kFairValues = 256 / kLetters.size() * kLetters.size();
  std::string prefix;
  while (prefix.size() < kPrefixLength) {
    for (const char c : SecretBytes(2 * kPrefixLength)) {
      const size_t value = static_cast<unsigned char>(c);
      if (value < kFairValues && prefix.size() < kPrefixLength) {
        prefix += kLetters[value % kLetters.size()];
      }
    }
  }
  return prefix;
}

Error SimpleTokens::Assign(const AuthInfo& user, std::string_view prefix, Index index,
                           std::string* token) {
  *token = StrCat(prefix, ".", index.value() - 1);
  ShardedWriterLock lock(&mutex_);
  const TimePoint now = clock_->Now();
  DropIdle(now, kDropsPerLogin);
  // Each entry is applied once. If a token nevertheless repeats, the later user owns it.
  if (const auto known = tokens_.Find(*token); known != tokens_.end()) Drop(known);
  if (tokens_.size() >= kTokensMax) Drop(tokens_.NextToEvict());
  const auto owner = users_.try_emplace(user.username, 0).first;
  ++owner->second;
  tokens_.Insert(*token, Token(owner, now));
  return Error::kOk;
}

Index SimpleTokens::EntryOf(std::string_view token) const {
  const std::string_view prefix = token.substr(0, kPrefixLength);
  if (prefix.size() < kPrefixLength ||
      prefix.find_first_not_of(kLetters) != std::string_view::npos) {
    return Index(0);
  }
  const std::string_view rest = token.substr(kPrefixLength);
  if (rest.size() < 2 || rest[0] != '.' || rest[1] == '0') return Index(0);
  const std::optional<uint64_t> index = ParseNumber<uint64_t>(rest.substr(1));
  return index ? Index(*index + 1) : Index(0);
}

std::optional<AuthInfo> SimpleTokens::Find(std::string_view token, uint64_t revision) {
  const TimePoint now = clock_->Now();
  SweepIfDue(now);
  ShardedReaderLock lock(&mutex_);
  const auto known = tokens_.Find(token);
  if (known == tokens_.end() || IsOver(known->second, now)) return std::nullopt;
  TimePoint last_use = known->second.last_use.load();
  if (now - last_use >= kLastUseResolution) {
    known->second.last_use.compare_exchange_strong(last_use, now);
  }
  tokens_.Mark(known);
  return AuthInfo{.username = known->second.user->first, .revision = revision};
}

void SimpleTokens::InvalidateUser(std::string_view username) {
  ShardedWriterLock lock(&mutex_);
  const auto user = users_.find(username);
  if (user == users_.end()) return;
  size_t left = user->second;  // Dropping the last token also erases `user`.
  for (auto token = tokens_.begin(); left > 0;) {
    const bool is_theirs = token->second.user == user;
    token = is_theirs ? Drop(token) : std::next(token);
    left -= is_theirs ? 1 : 0;
  }
}

void SimpleTokens::InvalidateAll() {
  ShardedWriterLock lock(&mutex_);
  tokens_.Clear();
  users_.clear();
}

void SimpleTokens::SweepIfDue(TimePoint now) {
  TimePoint due = next_sweep_.load();
  if (now < due || !next_sweep_.compare_exchange_strong(due, now + kSweepInterval)) return;
  ShardedWriterLock lock(&mutex_);
  DropIdle(now, kDropsPerSweep);
}

void SimpleTokens::DropIdle(TimePoint now, int limit) {
  for (int i = 0; i < limit && !tokens_.empty(); ++i) {
    if (IsOver(tokens_.begin()->second, now)) {
      Drop(tokens_.begin());
    } else if (!tokens_.UseIfMarked(tokens_.begin())) {
      return;
    }
  }
}

SimpleTokens::Tokens::iterator SimpleTokens::Drop(Tokens::iterator token) {
  const Users::iterator user = token->second.user;
  const auto next = tokens_.Erase(token);
  if (--user->second == 0) users_.erase(user);
  return next;
}

}  // namespace kvorum::server

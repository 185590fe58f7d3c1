#include "server/auth/simple_tokens.h"

#include <gtest/gtest.h>

#include <cctype>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tests/testing/manual_clock.h"

namespace kvorum::server {
namespace {

constexpr Duration kTtl = std::chrono::seconds(300);
constexpr char kPrefix[] = "abcdefghijKLMNOP";

class SimpleTokensTest : public ::testing::Test {
 protected:
  std::string Assign(const std::string& user, uint64_t index) {
    std::string token;
    EXPECT_EQ(tokens_.Assign({.username = user, .revision = 1}, kPrefix, Index(index), &token),
              Error::kOk);
    return token;
  }

  // The name of the token's user; "" if it is nobody's.
  std::string UserOf(const std::string& token) {
    const std::optional<AuthInfo> info = tokens_.Find(token, 7);
    if (!info) return "";
    EXPECT_EQ(info->revision, 7u) << "the present one";
    return info->username;
  }

  ManualClock clock_;
  SimpleTokens tokens_{kTtl, &clock_};
};

TEST_F(SimpleTokensTest, ATokenIsItsPrefixAndTheIndexBeforeTheLogin) {
  EXPECT_TRUE(tokens_.is_replicated());
  EXPECT_EQ(Assign("ann", 43), "abcdefghijKLMNOP.42");
  EXPECT_EQ(UserOf("abcdefghijKLMNOP.42"), "ann");
  EXPECT_EQ(UserOf("abcdefghijKLMNOP.4"), "");
  EXPECT_EQ(UserOf(""), "");
}

TEST_F(SimpleTokensTest, PrefixesAreUniqueAndUniformlyDistributed) {
  constexpr int kCount = 20'000;
  std::set<std::string> prefixes;
  std::map<char, int> seen;
  for (int i = 0; i < kCount; ++i) {
    const std::string prefix = tokens_.NewPrefix();
    EXPECT_EQ(prefix.size(), 16u);
    prefixes.insert(prefix);
    for (const char c : prefix) ++seen[c];
  }
  EXPECT_EQ(prefixes.size(), size_t{kCount});
  EXPECT_EQ(seen.size(), 52u);
  // Chance leaves six standard deviations, 78 each, once in ten million runs. The plain remainder
  // of a byte would give four letters 5000.
  for (const auto& [letter, count] : seen) {
    EXPECT_TRUE(std::isalpha(static_cast<unsigned char>(letter))) << letter;
    EXPECT_NEAR(count, kCount * 16.0 / 52, 6 * 78) << letter;
  }
}

TEST_F(SimpleTokensTest, TokenEntryFollowsItsIndex) {
  EXPECT_EQ(tokens_.EntryOf("abcdefghijKLMNOP.42"), Index(43));
  EXPECT_EQ(tokens_.EntryOf("abcdefghijKLMNOP.18446744073709551614"), Index(UINT64_MAX));
  EXPECT_EQ(tokens_.EntryOf("abcdefghijKLMNOP.18446744073709551615"), Index(0));
  for (const char* text :
       {"", "x", ".", ".1", "abcdefghijKLMNOP", "abcdefghijKLMNOP.", "abcdefghijKLMNOP.0",
        "abcdefghijKLMNOP.01", "abcdefghijKLMNOP.+1", "abcdefghijKLMNOP.-1", "abcdefghijKLMNOP. 1",
        "abcdefghijKLMNOP.1 ", "abcdefghijKLMNOP.1.1", "abcdefghijKLMNOP.18446744073709551616",
        "abcdefghijKLMNO.1", "abcdefghijKLMNOPq.1", "abcdefghijKLMN0P.1", "eyJhbGciOiJ.eyJ.x"}) {
    EXPECT_EQ(tokens_.EntryOf(text), Index(0)) << text;
  }
}

TEST_F(SimpleTokensTest, TokenExpiresAfterItsLastUse) {
  const std::string used = Assign("ann", 1);
  const std::string idle = Assign("bob", 2);
  clock_.Advance(kTtl);
  EXPECT_EQ(UserOf(used), "ann");
  clock_.Advance(Duration(1));
  EXPECT_EQ(UserOf(idle), "");
  clock_.Advance(kTtl - Duration(1));
  EXPECT_EQ(UserOf(used), "ann") << "the use before has renewed it";
  clock_.Advance(kTtl + Duration(1));
  EXPECT_EQ(UserOf(used), "");
  EXPECT_EQ(UserOf(used), "") << "trying does not renew it";
}

TEST_F(SimpleTokensTest, ManyTokensExpireTogether) {
  std::vector<std::string> tokens;
  for (uint64_t i = 1; i <= 100; ++i) tokens.push_back(Assign("ann", i));
  clock_.Advance(kTtl + Duration(1));
  for (auto it = tokens.rbegin(); it != tokens.rend(); ++it) EXPECT_EQ(UserOf(*it), "") << *it;
}

TEST_F(SimpleTokensTest, InvalidatesTheTokensOfAUser) {
  const std::string ann = Assign("ann", 1);
  const std::string bob = Assign("bob", 2);
  const std::string ann_too = Assign("ann", 3);
  tokens_.InvalidateUser("eve");
  tokens_.InvalidateUser("ann");
  EXPECT_EQ(UserOf(ann), "");
  EXPECT_EQ(UserOf(ann_too), "");
  EXPECT_EQ(UserOf(bob), "bob");
  EXPECT_EQ(UserOf(Assign("ann", 4)), "ann") << "and get new ones";
  tokens_.InvalidateAll();
  EXPECT_EQ(UserOf(bob), "");
  EXPECT_EQ(UserOf(Assign("bob", 5)), "bob");
}

TEST_F(SimpleTokensTest, ReassignedTokenBelongsToItsNewUser) {
  Assign("ann", 1);
  const std::string token = Assign("bob", 1);
  EXPECT_EQ(UserOf(token), "bob");
  tokens_.InvalidateUser("ann");
  EXPECT_EQ(UserOf(token), "bob");
}

TEST_F(SimpleTokensTest, EvictsTheLeastRecentlyUsedToken) {
  const std::string first = Assign("ann", 1);
  const std::string second = Assign("ann", 2);
  for (uint64_t i = 3; i <= SimpleTokens::kTokensMax; ++i) Assign("bob", i);
  EXPECT_EQ(UserOf(first), "ann");
  const std::string last = Assign("eve", SimpleTokens::kTokensMax + 1);
  EXPECT_EQ(UserOf(second), "");
  EXPECT_EQ(UserOf(first), "ann");
  EXPECT_EQ(UserOf(last), "eve");
}

}  // namespace
}  // namespace kvorum::server

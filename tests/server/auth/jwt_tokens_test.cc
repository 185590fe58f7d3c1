#include "server/auth/jwt_tokens.h"

#include <absl/strings/escaping.h>
#include <gtest/gtest.h>

#include <fstream>
#include <string>

#include "base/strings.h"
#include "tests/server/auth/jwt_vectors.h"
#include "tests/server/auth/test_keys.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/manual_clock.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::server {
namespace {

constexpr char kSecret[] = "a secret";

class JwtTokensTest : public ::testing::Test {
 protected:
  StatusOr<std::unique_ptr<TokenProvider>> New(const std::string& options) {
    return TokenProvider::New("jwt," + options, Duration(1), &clock_);
  }

  std::string Write(const std::string& name, const std::string& bytes) {
    std::string path = dir_ / name;
    std::ofstream(path, std::ios::binary) << bytes;
    return path;
  }

  // Signs with HS256 and kSecret.
  std::string Sign(std::string_view header, std::string_view claims) {
    const auto encode = [](std::string_view text) {
      return absl::WebSafeBase64Escape(ToAbsl(text));
    };
    const std::string text = StrCat(encode(header), ".", encode(claims));
    const auto key = JwtKey::New(JwtKey::FindMethod("HS256"), kSecret, "");
    return StrCat(text, ".", encode(*(*key)->Sign(text)));
  }
  std::string Sign(std::string_view claims) { return Sign(R"({"alg":"HS256"})", claims); }

  // Of a member that has kSecret: "name@revision", or "" for nobody.
  std::string UserOf(const std::string& token) {
    if (!secret_) secret_ = *New("sign-method=HS256,priv-key=" + Write("secret", kSecret));
    return Describe(secret_->Find(token, 1));
  }
  static std::string Describe(const std::optional<AuthInfo>& user) {
    return user ? StrCat(user->username, "@", user->revision) : "";
  }

  ManualClock clock_;  // from 1704067200 on
  TempDir dir_;
  std::unique_ptr<TokenProvider> secret_;
};

TEST_F(JwtTokensTest, EachMethodAcceptsItsOwnTokens) {
  for (const TestKey& key : KeysOfAllMethods()) {
    SCOPED_TRACE(key.method);
    const std::string options = "sign-method=" + key.method + ",priv-key=";
    ASSERT_OK_AND_ASSIGN(const auto provider, New(options + Write("key", key.private_pem)));
    EXPECT_FALSE(provider->is_replicated());
    EXPECT_EQ(provider->NewPrefix(), "");
    std::string token;
    ASSERT_EQ(provider->Assign({.username = "j\xc3\xb6rg \"x\"", .revision = UINT64_MAX}, "",
                               Index(0), &token),
              Error::kOk);
    EXPECT_EQ(provider->EntryOf(token), Index(0));
    for (int i = 0; i < 2; ++i) {
      EXPECT_EQ(Describe(provider->Find(token, 1)), "j\xc3\xb6rg \"x\"@18446744073709551615");
    }
    EXPECT_EQ(Describe(provider->Find(token.substr(0, token.size() - 4), 1)), "");
  }
}

TEST_F(JwtTokensTest, AcceptsTokensIssuedByEtcd) {
  for (const JwtVector& vector : kJwtVectors) {
    SCOPED_TRACE(vector.method);
    const bool secret = vector.method[0] == 'H';
    const std::string file = Write("key", vector.key);
    ASSERT_OK_AND_ASSIGN(const auto provider, New(std::string("sign-method=") + vector.method +
                                                  (secret ? ",priv-key=" : ",pub-key=") + file));
    EXPECT_EQ(Describe(provider->Find(vector.token, 1)), "ann@7");
    for (const JwtVector& other : kJwtVectors) {
      if (other.method == vector.method) continue;
      EXPECT_EQ(Describe(provider->Find(other.token, 1)), "") << other.method;
    }
    std::string token;
    EXPECT_EQ(provider->Assign({.username = "ann"}, "", Index(0), &token),
              secret ? Error::kOk : Error::kTokenVerifyOnly);
  }
}

TEST_F(JwtTokensTest, TokenExpiresOnTime) {
  const std::string file = Write("secret", kSecret);
  for (const auto& [option, ttl] : {std::pair("", Duration(std::chrono::minutes(5))),
                                    std::pair(",ttl=1h", Duration(std::chrono::hours(1)))}) {
    ASSERT_OK_AND_ASSIGN(const auto provider, New("sign-method=HS256,priv-key=" + file + option));
    std::string token;
    ASSERT_EQ(provider->Assign({.username = "ann", .revision = 2}, "", Index(0), &token),
              Error::kOk);
    clock_.Advance(ttl - Duration(1));
    EXPECT_EQ(Describe(provider->Find(token, 1)), "ann@2");
    clock_.Advance(Duration(1));
    EXPECT_EQ(Describe(provider->Find(token, 1)), "");
    EXPECT_EQ(Describe(provider->Find(token, 1)), "");
  }
}

TEST_F(JwtTokensTest, ClaimsAreReadAsEtcdReadsThem) {
  EXPECT_EQ(UserOf(Sign(R"({"username":"ann","revision":7})")), "ann@7") << "never ends";
  EXPECT_EQ(UserOf(Sign(R"({"username":"ann","revision":7,"exp":0,"nbf":0})")), "ann@7");
  EXPECT_EQ(UserOf(Sign(R"({"username":"ann","revision":7,"exp":1704067200.9})")), "");
  EXPECT_EQ(UserOf(Sign(R"({"username":"ann","revision":7,"exp":1704067201})")), "ann@7");
  EXPECT_EQ(UserOf(Sign(R"({"username":"ann","revision":7,"exp":1e300})")), "ann@7");
  EXPECT_EQ(UserOf(Sign(R"({"username":"ann","revision":7,"exp":-1})")), "");
  EXPECT_EQ(UserOf(Sign(R"({"username":"ann","revision":7,"exp":"1704067201"})")), "");
  EXPECT_EQ(UserOf(Sign(R"({"username":"ann","revision":7,"exp":null})")), "");
  EXPECT_EQ(UserOf(Sign(R"({"username":"ann","revision":7,"nbf":1704067200})")), "ann@7");
  EXPECT_EQ(UserOf(Sign(R"({"username":"ann","revision":7,"nbf":1704067201})")), "");
  EXPECT_EQ(
      UserOf(Sign(R"({"username":"ann","revision":7,"iat":1904067201,"aud":["x"],"iss":"y"})")),
      "ann@7");
  EXPECT_EQ(UserOf(Sign(R"({"username":"bob","username":"ann","revision":1,"revision":7})")),
            "ann@7");
  EXPECT_EQ(UserOf(Sign(R"({"username":"ann","revision":7.5})")), "ann@7");
  EXPECT_EQ(UserOf(Sign(R"({"username":"ann","revision":1e30})")), "ann@18446744073709551615");
  for (const char* claims :
       {"", "{", "[]", "null", R"({"username":"ann"})", R"({"revision":7})",
        R"({"username":7,"revision":7})", R"({"username":"ann","revision":"7"})",
        R"({"username":"ann","revision":-1})", R"({"Username":"ann","revision":7})",
        R"({"username":"ann","revision":7} x)", "{\"username\":\"\xff\",\"revision\":7}",
        R"({"username":"ann","revision":1e999})"}) {
    EXPECT_EQ(UserOf(Sign(claims)), "") << claims;
  }
}

TEST_F(JwtTokensTest, OtherAlgorithmsAreRefused) {
  constexpr char kClaims[] = R"({"username":"ann","revision":7})";
  EXPECT_EQ(UserOf(Sign(R"({"alg":"HS256","typ":"JWT","kid":"1"})", kClaims)), "ann@7");
  for (const char* header :
       {R"({"alg":"none"})", R"({"alg":"None"})", R"({"alg":"HS384"})", R"({"alg":"RS256"})",
        R"({"alg":"hs256"})", R"({"alg":["HS256"]})", R"({"alg":null})", R"({"typ":"JWT"})", "{}",
        R"({"alg":"HS256","alg":"none"})", R"({"alg":"HS256","crit":["b64"],"b64":false})"}) {
    EXPECT_EQ(UserOf(Sign(header, kClaims)), "") << header;
  }
  const std::string none = Sign(R"({"alg":"none"})", kClaims);
  EXPECT_EQ(UserOf(none.substr(0, none.rfind('.') + 1)), "") << "without a signature";
}

// Else all who have the public key could make tokens.
TEST_F(JwtTokensTest, PublicKeyIsNotAcceptedAsAnHmacSecret) {
  const tls::KeyPtr rsa(EVP_RSA_gen(2048));
  const std::string pem = PublicPem(rsa.get());
  ASSERT_OK_AND_ASSIGN(const auto reader, New("sign-method=RS256,pub-key=" + Write("pub", pem)));
  ASSERT_OK_AND_ASSIGN(const auto forger, New("sign-method=HS256,priv-key=" + Write("pub", pem)));
  std::string token;
  ASSERT_EQ(forger->Assign({.username = "root", .revision = 9}, "", Index(0), &token), Error::kOk);
  EXPECT_EQ(Describe(forger->Find(token, 1)), "root@9");
  EXPECT_EQ(Describe(reader->Find(token, 1)), "");
}

TEST_F(JwtTokensTest, RejectsMalformedTokens) {
  const std::string good = Sign(R"({"username":"ann","revision":7})");
  ASSERT_EQ(UserOf(good), "ann@7");
  const size_t first = good.find('.');
  const size_t last = good.rfind('.');
  for (const std::string& text :
       {std::string(), std::string("."), std::string(".."), std::string("..."),
        std::string("abcdefghijKLMNOP.42"), good.substr(0, last), good.substr(0, last + 1),
        good.substr(0, good.size() - 1), good.substr(first), good + ".", good + "=", good + "\n",
        " " + good, good + std::string(1, '\0'), "." + good,
        good.substr(0, first) + "+/" + good.substr(first),
        good + std::string(JwtTokens::kTokenBytesMax, 'A')}) {
    EXPECT_EQ(UserOf(text), "") << text.substr(0, 200);
  }
}

TEST_F(JwtTokensTest, AHugeTokenIsRefusedThoughItIsSigned) {
  const auto of_size = [this](size_t name) {
    return Sign(R"({"revision":7,"username":")" + std::string(name, 'x') + "\"}");
  };
  EXPECT_EQ(UserOf(of_size(12'000)).size(), 12'002u);
  EXPECT_EQ(UserOf(of_size(12'400)), "");
}

// Seen by the clock: set back, it would fail the check.
TEST_F(JwtTokensTest, CachesValidTokensUnlessTheyAreLong) {
  const auto with_name = [this](const std::string& name) {
    return Sign(R"({"nbf":1704067200,"revision":7,"username":")" + name + "\"}");
  };
  const std::string usual = with_name("ann");
  const std::string later = with_name("bob");
  const std::string long_one = with_name(std::string(JwtTokens::kRememberedBytesMax, 'x'));
  EXPECT_EQ(UserOf(usual), "ann@7");
  EXPECT_NE(UserOf(long_one), "");
  clock_.JumpWall(-std::chrono::seconds(1));
  EXPECT_EQ(UserOf(usual), "ann@7");
  EXPECT_EQ(UserOf(later), "");
  EXPECT_EQ(UserOf(long_one), "");
}

TEST_F(JwtTokensTest, AcceptsMoreUsersThanTheCacheHolds) {
  std::vector<std::string> tokens;
  for (size_t i = 0; i < JwtTokens::kRememberedMax + 10; ++i) {
    tokens.push_back(Sign(StrCat(R"({"username":"ann","revision":)", i, "}")));
  }
  for (int round = 0; round < 2; ++round) {
    for (size_t i = 0; i < tokens.size(); ++i) ASSERT_EQ(UserOf(tokens[i]), StrCat("ann@", i));
  }
}

TEST_F(JwtTokensTest, InvalidOptionsFailStartup) {
  const std::string file = Write("secret", kSecret);
  for (const std::string& options :
       {std::string("sign-method=HS256"), "priv-key=" + file, "sign-method=none,priv-key=" + file,
        "sign-method=HS257,priv-key=" + file, "sign-method=HS256,priv-key=" + file + ",ttl=5",
        "sign-method=HS256,priv-key=" + file + ",ttl=0s",
        "sign-method=HS256,priv-key=" + file + ",ttl=-1m",
        "sign-method=HS256,priv-key=" + file + ".not",
        StrCat("sign-method=HS256,pub-key=", file, ".not,priv-key=", file)}) {
    const auto provider = New(options);
    EXPECT_CODE(kInvalidArgument, provider);
    EXPECT_EQ(provider.status().message(), options == "sign-method=HS256"
                                               ? "auth: missing key data"
                                               : "auth: invalid auth options")
        << options;
  }
  EXPECT_OK(New("sign-method=HS256,unknown=x,priv-key=" + file)) << "a warning tells";
}

}  // namespace
}  // namespace kvorum::server

#include "features/backup/s3/role_credentials.h"

#include <gmock/gmock.h>

#include <future>

#include "base/strings.h"
#include "net/http/client/proxy_rules.h"
#include "net/http/client/resolver.h"
#include "tests/features/backup/s3/scripted_server.h"
#include "tests/features/backup/s3/variables.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::backup {
namespace {

using ::testing::HasSubstr;

std::string UrlText(const StatusOr<ServiceUrl>& url) {
  return url.ok() ? url->endpoint.text + url->target : "invalid";
}

// These two tests only choose URLs, and connect to none of them.
TEST(RoleEndpointTest, StsIsRegionalUnlessAVariableNamesIt) {
  const std::string role = "arn:aws:iam::123456789012:role/backup";
  const auto regional = [&](const char* region) {
    return UrlText(StsUrl(Variables(), region, role));
  };
  EXPECT_EQ(regional("eu-west-1"), "https://sts.eu-west-1.amazonaws.com:443/");
  EXPECT_EQ(regional("us-gov-west-1"), "https://sts.us-gov-west-1.amazonaws.com:443/");
  EXPECT_EQ(regional("cn-north-1"), "https://sts.cn-north-1.amazonaws.com.cn:443/");
  EXPECT_EQ(regional("us-isob-east-1"), "https://sts.us-isob-east-1.sc2s.sgov.gov:443/");
  for (const char* other : {"backup", "arn:minio:iam:::role/a", "arn:aws:iam:::role/a"}) {
    EXPECT_EQ(UrlText(StsUrl(Variables(), "us-east-1", other)), "invalid");
  }
  std::map<std::string, std::string> variables = {{"AWS_ENDPOINT_URL", "https://all.test"}};
  EXPECT_EQ(UrlText(StsUrl(Variables(variables), "r", "x")), "https://all.test:443/");
  variables["AWS_ENDPOINT_URL_STS"] = "http://sts.test:1/a";
  EXPECT_EQ(UrlText(StsUrl(Variables(variables), "r", "x")), "http://sts.test:1/a");
}

TEST(RoleEndpointTest, PlainHttpIsOnlyForLocalAgents) {
  const auto chosen = [](const std::string& full, const std::string& relative = "") {
    return UrlText(
        ContainerCredentialsUrl(Variables({{"AWS_CONTAINER_CREDENTIALS_FULL_URI", full},
                                           {"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", relative}})));
  };
  EXPECT_CODE(kNotFound, ContainerCredentialsUrl(Variables()));
  for (const char* url : {"http://127.1.2.3:80/a%20b?c=d", "http://localhost:1/", "http://[::1]:1/",
                          "http://169.254.170.2:80/", "http://169.254.170.23:80/v1/credentials",
                          "http://[fd00:ec2::23]:80/", "https://any.test:443/"}) {
    EXPECT_EQ(chosen(url), url);
  }
  for (const char* url :
       {"http://169.254.169.254/", "http://10.0.0.1/", "http://127.0.0.1.test/",
        "http://localhost@a.test/", "http://localhost/a b", "ftp://localhost/", "localhost"}) {
    EXPECT_EQ(chosen(url), "invalid") << url;
  }
  EXPECT_EQ(chosen("https://any.test", "/v2/x"), "http://169.254.170.2:80/v2/x");
  EXPECT_EQ(chosen("", "3/x"), "invalid");
}

class RoleCredentialsTest : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_OK(PosixEnv().WriteFile(dir_ / "token", "SECRET+token\n")); }

  StatusOr<IssuedCredentials> FromSts() {
    ASSIGN_OR_RETURN(
        const CredentialProvider provider,
        NewWebIdentityProvider({dir_ / "token", "arn:a/b", "name"}, url_, connection_));
    return provider.fetch(cancellation_);
  }
  StatusOr<IssuedCredentials> FromAgent() {
    const GetVariable variable =
        Variables({{"AWS_CONTAINER_AUTHORIZATION_TOKEN", "unused"},
                   {"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", dir_ / "token"}});
    ASSIGN_OR_RETURN(const CredentialProvider provider,
                     NewContainerProvider(variable, url_, connection_));
    return provider.fetch(cancellation_);
  }

  const TempDir dir_;
  Cancellation cancellation_;
  ScriptedServer server_;
  ServiceUrl url_ = *ParseServiceUrl("http://" + server_.address() + "/path?query");
  ConnectionOptions connection_;
};

TEST_F(RoleCredentialsTest, ExchangesAWebIdentityToken) {
  server_.Add(200, R"(
    <AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">
      <AssumeRoleWithWebIdentityResult><Credentials>
        <SessionToken>
          c
        </SessionToken><SecretAccessKey>b</SecretAccessKey>
        <Expiration>2200-01-01T00:00:00Z</Expiration><AccessKeyId>a</AccessKeyId>
      </Credentials></AssumeRoleWithWebIdentityResult>
    </AssumeRoleWithWebIdentityResponse>)");
  ASSERT_OK_AND_ASSIGN(const IssuedCredentials issued, FromSts());
  EXPECT_EQ(issued.credentials, (Credentials{"a", "b", "c"}));
  EXPECT_TRUE(issued.lifetime.has_value());
  const auto request = server_.Take().at(0);
  EXPECT_EQ(request.method, "POST");
  EXPECT_EQ(request.HeaderText("Content-Type"), "application/x-www-form-urlencoded");
  EXPECT_EQ(request.body,
            "Action=AssumeRoleWithWebIdentity&RoleArn=arn%3Aa%2Fb&RoleSessionName=name&"
            "Version=2011-06-15&WebIdentityToken=SECRET%2Btoken");
}

TEST_F(RoleCredentialsTest, RequestsContainerCredentialsWithTheCurrentToken) {
  server_.Add(200, R"({"AccessKeyId":"a","SecretAccessKey":"b","Token":"c","AccountId":"1",
                       "Expiration":"2200-01-01T00:00:00Z"})");
  ASSERT_OK_AND_ASSIGN(const IssuedCredentials issued, FromAgent());
  EXPECT_EQ(issued.credentials, (Credentials{"a", "b", "c"}));
  EXPECT_TRUE(issued.lifetime.has_value());
  const auto request = server_.Take().at(0);
  EXPECT_EQ(StrCat(request.method, " ", request.path, "?", request.query), "GET /path?query");
  EXPECT_EQ(request.HeaderText("Authorization"), "SECRET+token");

  for (const char* token : {"", "\n", "a\r\nHeader: b"}) {
    ASSERT_OK(PosixEnv().WriteFile(dir_ / "token", token));
    EXPECT_CODE(kInvalidArgument, FromAgent());
  }
}

TEST_F(RoleCredentialsTest, ErrorsAreClassifiedAndContainNoSecret) {
  const auto sts_error = [](const char* code) {
    return StrCat("<ErrorResponse><Error><Code>", code,
                  "</Code><Message>SECRET+token SECRET%2Btoken</Message></Error></ErrorResponse>");
  };
  const auto expect = [](const StatusOr<IssuedCredentials>& result, bool transient,
                         const char* text) {
    const std::string error = result.status().ToString();
    EXPECT_EQ(absl::IsUnavailable(result.status()), transient) << error;
    EXPECT_THAT(error, HasSubstr(text));
    EXPECT_THAT(error, ::testing::Not(HasSubstr("SECRET")));
  };
  server_.Add(403, sts_error("AccessDenied"));
  expect(FromSts(), false, "HTTP 403 \"AccessDenied: ... ...\"");
  server_.Add(400, sts_error("IDPCommunicationError"));
  expect(FromSts(), true, "IDPCommunicationError");
  server_.Add(200, "<A><SecretAccessKey>SECRET");
  expect(FromSts(), true, "no temporary credentials");
  server_.Add(307, "", {{"Location", "http://" + server_.address()}});
  expect(FromSts(), false, "HTTP 307");

  server_.Add(400, R"({"code":"InvalidId","message":"SECRET+token"})");
  expect(FromAgent(), false, "InvalidId: ...");
  server_.Add(429, "rate limited");
  expect(FromAgent(), true, "rate limited");
  server_.Add(500, R"({"SecretAccessKey":"SECRET)");
  expect(FromAgent(), true, "HTTP 500");
}

TEST_F(RoleCredentialsTest, OnlyStsUsesTheProxy) {
  url_ =
      *ParseServiceUrl("http://role.test" + server_.address().substr(server_.address().find(':')));
  connection_ = {
      .proxy_rules = std::make_shared<const http::ProxyRules>(
          [&](const std::string& name) { return name == "HTTP_PROXY" ? server_.address() : ""; }),
      .use_proxy = true,
      .resolver = std::make_shared<http::Resolver>([](const std::string&) {
        return http::Resolver::Found{.addresses = {boost::asio::ip::address_v4::loopback()}};
      })};
  server_.Add(403);
  EXPECT_THAT(FromAgent().status().ToString(), HasSubstr("HTTP 403"));
  server_.Add(403);
  EXPECT_THAT(FromSts().status().ToString(), HasSubstr("responded to CONNECT role.test"));
}

TEST_F(RoleCredentialsTest, CancellationEndsAStall) {
  auto stalled = std::async(std::launch::async, [&] { return FromSts(); });
  server_.WaitForStall();
  cancellation_.Cancel();
  EXPECT_CODE(kCancelled, stalled.get());
}

}  // namespace
}  // namespace kvorum::backup

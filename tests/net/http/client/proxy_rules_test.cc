#include "net/http/client/proxy_rules.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

namespace kvorum::http {
namespace {

ProxyRules RulesOf(std::map<std::string, std::string> variables) {
  return ProxyRules([&](const std::string& name) { return variables[name]; });
}

std::string ProxyHostFor(const ProxyRules& rules, const std::string& url) {
  const Proxy* const proxy = rules.ProxyFor(*ParseUrl(url));
  return proxy == nullptr ? "direct" : proxy->url.host;
}

TEST(ProxyRulesTest, TheSchemeSelectsTheVariable) {
  const ProxyRules both =
      RulesOf({{"HTTP_PROXY", "a:1"}, {"http_proxy", "b:2"}, {"https_proxy", "http://c:3/"}});
  EXPECT_EQ(ProxyHostFor(both, "http://peer:2380"), "a:1");
  EXPECT_EQ(ProxyHostFor(both, "https://peer:2380"), "c:3");
  EXPECT_EQ(ProxyHostFor(both, "unix://peer:2380"), "direct");
  EXPECT_EQ(ProxyHostFor(RulesOf({{"HTTP_PROXY", "a:1"}}), "https://peer:2380"), "direct");
}

TEST(ProxyRulesTest, Exclusions) {
  const struct {
    const char* no_proxy;
    const char* host;
    bool direct;
  } cases[] = {
      {"", "localhost:1", true},
      {"", "127.9.9.9:1", true},
      {"", "[::1]:1", true},
      {"", "[::ffff:127.0.0.1]:1", true},
      {"", "a.localhost:1", false},
      {"a, *", "10.0.0.1:1", true},
      {" , Example.ORG ", "EXAMPLE.org:1", true},
      {"example.org", "a.b.example.org:1", true},
      {"example.org", "myexample.org:1", false},
      {".example.org", "example.org:1", false},
      {".example.org", "a.example.org:1", true},
      {"*.example.org", "example.org:1", false},
      {"*.example.org", "a.example.org:1", true},
      {"example.org:1", "example.org:1", true},
      {"example.org:2", "example.org:1", false},
      {"example.org:80", "example.org", true},
      {":1", "example.org:1", false},
      {"10.0.0.1", "10.0.0.1:1", true},
      {"10.0.0.1:2", "10.0.0.1:1", false},
      {".0.0.1", "10.0.0.1:1", false},
      {"10.1.2.3/9", "10.127.0.1:1", true},
      {"10.1.2.3/9", "10.128.0.1:1", false},
      {"10.0.0.1/33", "10.0.0.1:1", false},
      {"0.0.0.0/0", "example.org:1", false},
      {"0.0.0.0/0", "[fd00::1]:1", false},
      {"fd00::/8", "[fd12::1]:1", true},
      {"fd00:0::1", "[fd00::1]:1", true},
      {"[fd00::1]:1", "[fd00::1]:1", true},
      {"example.org", "[fd00::1%25.example.org]:1", false},
  };
  for (const auto& one : cases) {
    const ProxyRules rules = RulesOf({{"HTTP_PROXY", "p:1"}, {"no_proxy", one.no_proxy}});
    EXPECT_EQ(ProxyHostFor(rules, std::string("http://") + one.host), one.direct ? "direct" : "p:1")
        << one.no_proxy << " for " << one.host;
  }
}

TEST(ProxyRulesTest, CredentialsAppearOnlyInTheAuthorization) {
  const auto parse = [](const std::string& value) {
    const ProxyRules rules = RulesOf({{"HTTP_PROXY", value}});
    return *rules.ProxyFor(*ParseUrl("http://peer:1"));
  };
  const Proxy proxy = parse("anna:s%40cret@p:1");
  EXPECT_EQ(proxy.url.text, "http://p:1");
  EXPECT_EQ(proxy.authorization, "Basic YW5uYTpzQGNyZXQ=");
  EXPECT_EQ(parse("http://anna@p").authorization, "Basic YW5uYTo=");
  EXPECT_EQ(parse("http://anna:secret@p:x").status.message(),
            "HTTP_PROXY is not a valid proxy URL");
  EXPECT_EQ(parse("socks5://anna:secret@p:1").status.message(),
            "HTTP_PROXY has the scheme socks5, but only http proxies are supported");
}

}  // namespace
}  // namespace kvorum::http

// Tests the pure helpers: names, cipher suites, messages, negotiation and record boundaries.

#include <gmock/gmock.h>

#include <cerrno>
#include <string>

#include "net/tls/go_errors.h"
#include "net/tls/session/ciphers.h"
#include "net/tls/session/client_hello.h"
#include "net/tls/session/socket_bio.h"
#include "net/tls/x509/names.h"

namespace kvorum::tls {
namespace {

using testing::ElementsAre;

TEST(NamesTest, HostsMatchAsInGo) {
  const PeerIdentity names{
      .common_name = "cn.example.com",
      .dns_names = {"a.example.com", "*.b.example.com", "UPPER.example.com", "x*.c.com", "*", "-d"},
      .ip_addresses = {"10.0.0.1", "::1"}};
  const auto good = [&](std::string_view host) { return IsGoodFor(names, host); };
  EXPECT_TRUE(good("a.example.com"));
  EXPECT_TRUE(good("A.Example.COM"));
  EXPECT_TRUE(good("a.example.com."));
  EXPECT_FALSE(good("a.example.com.."));
  EXPECT_TRUE(good("x.b.example.com"));
  EXPECT_FALSE(good("x.y.b.example.com"));
  EXPECT_FALSE(good("b.example.com"));
  EXPECT_FALSE(good(".b.example.com"));
  EXPECT_TRUE(good("upper.example.com"));
  EXPECT_FALSE(good("xy.c.com"));
  EXPECT_FALSE(good("anything"));
  EXPECT_FALSE(good("cn.example.com"));
  EXPECT_TRUE(good("-d"));  // An invalid DNS name is matched literally.
  EXPECT_FALSE(good(""));
  EXPECT_TRUE(good("10.0.0.1"));
  EXPECT_TRUE(good("[::1]"));
  EXPECT_TRUE(good("0:0:0:0:0:0:0:1"));
  EXPECT_FALSE(good("10.0.0.10"));
}

TEST(NamesTest, AnAddressIsNeverADnsName) {
  EXPECT_FALSE(IsGoodFor({.dns_names = {"10.0.0.1", "*.0.0.1"}}, "10.0.0.1"));
}

TEST(NamesTest, ManyNamesAreNotListed) {
  const PeerIdentity names{.dns_names = std::vector<std::string>(100, "a"),
                           .ip_addresses = std::vector<std::string>(100, "10.0.0.1")};
  EXPECT_EQ(HostnameError(names, true, "b"),
            "x509: certificate is valid for 100 names, but none matched b");
  EXPECT_EQ(HostnameError(names, true, "10.0.0.2"),
            "x509: certificate is valid for 100 IP SANs, but none matched 10.0.0.2");
}

TEST(NamesTest, AddressesArePrintedAsGoDoes) {
  std::string ip;
  EXPECT_TRUE(ParseIp("::ffff:10.0.0.1", &ip));
  EXPECT_EQ(ip, "10.0.0.1");
  EXPECT_TRUE(ParseIp("[2001:DB8:0::1]", &ip));
  EXPECT_EQ(ip, "2001:db8::1");
  EXPECT_FALSE(ParseIp("fe80::1%eth0", &ip));
  EXPECT_FALSE(ParseIp("10.0.0.1:80", &ip));
  EXPECT_FALSE(ParseIp("10.0.1", &ip));
  EXPECT_FALSE(ParseIp(std::string_view("10.0.0.1\0x", 10), &ip));
  EXPECT_FALSE(ParseIp("", &ip));
}

TEST(CiphersTest, DefaultsMatchGo) {
  std::vector<std::string> unsupported;
  EXPECT_EQ(*OpenSslCiphers({}, &unsupported),
            "ECDHE-ECDSA-AES128-GCM-SHA256:ECDHE-RSA-AES128-GCM-SHA256:"
            "ECDHE-ECDSA-AES256-GCM-SHA384:ECDHE-RSA-AES256-GCM-SHA384:"
            "ECDHE-ECDSA-CHACHA20-POLY1305:ECDHE-RSA-CHACHA20-POLY1305:"
            "ECDHE-ECDSA-AES128-SHA:ECDHE-RSA-AES128-SHA:"
            "ECDHE-ECDSA-AES256-SHA:ECDHE-RSA-AES256-SHA");
  EXPECT_TRUE(unsupported.empty());
}

TEST(CiphersTest, NamesAndOrderMatchGo) {
  std::vector<std::string> unsupported;
  EXPECT_EQ(*OpenSslCiphers({"TLS_RSA_WITH_AES_128_CBC_SHA256", "TLS_RSA_WITH_RC4_128_SHA",
                             "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305", "TLS_AES_128_GCM_SHA256",
                             "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"},
                            &unsupported),
            "ECDHE-ECDSA-AES128-GCM-SHA256:ECDHE-RSA-CHACHA20-POLY1305:AES128-SHA256");
  EXPECT_THAT(unsupported, ElementsAre("TLS_RSA_WITH_RC4_128_SHA"));
  EXPECT_EQ(*OpenSslCiphers({"TLS_AES_128_GCM_SHA256"}, &unsupported), "");
  EXPECT_EQ(OpenSslCiphers({"a\"b"}, &unsupported).status().message(),
            "unexpected TLS cipher suite \"a\\\"b\"");
}

TEST(CiphersTest, OpenSslSupportsEverySuite) {
  const std::vector<std::string> all = {"TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256",
                                        "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256",
                                        "TLS_RSA_WITH_AES_128_GCM_SHA256",
                                        "TLS_RSA_WITH_AES_256_GCM_SHA384",
                                        "TLS_RSA_WITH_AES_128_CBC_SHA",
                                        "TLS_RSA_WITH_AES_256_CBC_SHA",
                                        "TLS_RSA_WITH_AES_128_CBC_SHA256",
                                        "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256"};
  const SslCtxPtr ctx(SSL_CTX_new(TLS_method()));
  for (const std::string& name : all) {
    std::vector<std::string> unsupported;
    const StatusOr<std::string> list = OpenSslCiphers({name}, &unsupported);
    EXPECT_TRUE(list.ok() && SSL_CTX_set_cipher_list(ctx.get(), list->c_str()) == 1) << name;
  }
}

std::string Wire(const std::vector<std::string>& names) {
  std::string wire;
  for (const std::string& name : names) wire += static_cast<char>(name.size()) + name;
  return wire;
}

TEST(AlpnTest, PicksAsGoDoes) {
  const auto pick = [](const std::vector<std::string>& ours,
                       const std::vector<std::string>& theirs) {
    const std::string wire = Wire(theirs);
    const StatusOr<std::string_view> picked = PickAlpn(ours, wire);
    return picked.ok() ? "'" + std::string(*picked) + "'" : std::string(picked.status().message());
  };
  EXPECT_EQ(pick({"h2"}, {"h2"}), "'h2'");
  EXPECT_EQ(pick({"h2"}, {"http/1.1", "h2"}), "'h2'");
  EXPECT_EQ(pick({"h2"}, {"grpc-exp", "h2"}), "'h2'");
  EXPECT_EQ(pick({"h2"}, {"http/1.1"}), "''");
  EXPECT_EQ(pick({"h2"}, {"foo", "http/1.1"}), "''");
  EXPECT_EQ(pick({"h2"}, {}), "''");
  EXPECT_EQ(pick({}, {"foo"}), "''");
  EXPECT_EQ(pick({"http/1.1"}, {"http/1.1"}), "'http/1.1'");
  EXPECT_EQ(pick({"h2"}, {"foo", "b\n"}),
            "tls: client requested unsupported application protocols ([\"foo\" \"b\\n\"])");
}

TEST(VersionTest, TheNewestOfTheRangeIsPicked) {
  EXPECT_EQ(PickVersion({0x303, 0x304, 0x302}, Version::kTls12, Version::kTls13), 0x304);
  EXPECT_EQ(PickVersion({0x303, 0x304}, Version::kTls12, Version::kTls12), 0x303);
  EXPECT_EQ(PickVersion({0x302, 0x7a7a, 0x301}, Version::kTls12, Version::kTls13), 0);
  EXPECT_EQ(PickVersion({}, Version::kTls12, Version::kTls13), 0);
}

TEST(GoErrorsTest, MessagesMatchGo) {
  EXPECT_EQ(AlertText(42), "bad certificate");
  EXPECT_EQ(AlertText(48), "unknown certificate authority");
  EXPECT_EQ(AlertText(77), "alert(77)");
  EXPECT_EQ(GoErrno(ENOENT), "no such file or directory");
  EXPECT_EQ(GoErrno(ECONNRESET), "connection reset by peer");
  EXPECT_EQ(HexList({0x302, 0x301, 0xff}), "[302 301 ff]");
  EXPECT_EQ(HexList({}), "[]");
}

TEST(RecordMeterTest, FindsRecordBoundariesInChunksOfAnySize) {
  const std::string stream = std::string("\x16\x03\x01\x00\x03", 5) + "abc" +
                             std::string("\x17\x03\x03\x00\x00", 5) +
                             std::string("\x17\x03\x03\x00\x01", 5) + "x";
  for (size_t chunk = 1; chunk <= stream.size(); ++chunk) {
    RecordMeter meter;
    EXPECT_TRUE(meter.at_boundary());
    for (size_t at = 0; at < stream.size(); at += chunk) {
      const std::string part = stream.substr(at, chunk);
      meter.Add(reinterpret_cast<const unsigned char*>(part.data()), part.size());
      const size_t end = at + part.size();
      EXPECT_EQ(meter.at_boundary(), end == 8 || end == 13 || end == stream.size()) << end;
      EXPECT_EQ(meter.has_first_header(), end >= 5);
    }
    EXPECT_EQ(meter.first_type(), 0x16);
    EXPECT_EQ(meter.first_version(), 0x301);
    EXPECT_EQ(meter.oversized(), 0u);
  }
}

TEST(RecordMeterTest, DetectsInvalidRecordLengths) {
  RecordMeter meter;
  meter.Add(reinterpret_cast<const unsigned char*>("\x16\x03\x01\xff\xfe"), 5);
  EXPECT_EQ(meter.oversized(), 0xfffeu);
}

}  // namespace
}  // namespace kvorum::tls

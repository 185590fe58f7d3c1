#include "cmd/kvorumctl/client/connection_errors.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace kvorum::ctl {
namespace {

using ::testing::HasSubstr;

std::string Explain(const std::string& cause, bool tls = true) {
  return ExplainConnectionError("failed to connect to all addresses; last error: " + cause, tls);
}

TEST(ConnectionErrorsTest, NamesTheLikelyCause) {
  const std::string handshake =
      "UNKNOWN: ipv4:10.0.0.1:2379: Tls handshake failed: SSL_ERROR_SSL: ";
  EXPECT_THAT(Explain(handshake + "error:0A000086:SSL routines::certificate verify failed"),
              HasSubstr("signed by --cacert"));
  EXPECT_THAT(Explain(handshake + "error:0A00010B:SSL routines::wrong version number"),
              HasSubstr("may not use TLS"));
  EXPECT_THAT(Explain("UNAVAILABLE: Endpoint read failed"), HasSubstr("--cert and --key"));
  EXPECT_THAT(Explain("UNAVAILABLE: Socket closed", /*tls=*/false), HasSubstr("may require TLS"));
}

// Such a member serves only HTTP/1.1 on its client port.
TEST(ConnectionErrorsTest, MentionsAMemberThatWaitsToJoin) {
  EXPECT_THAT(Explain("UNKNOWN: Cannot check peer: missing selected ALPN property."),
              HasSubstr("--auto-join"));
  EXPECT_THAT(Explain("UNAVAILABLE: Socket closed", /*tls=*/false), HasSubstr("--auto-join"));
}

TEST(ConnectionErrorsTest, KeepsAnUnknownCause) {
  EXPECT_EQ(Explain("UNKNOWN: Something new"), "UNKNOWN: Something new");
  EXPECT_EQ(ExplainConnectionError("from a proxy", /*tls=*/false), "from a proxy");
}

}  // namespace
}  // namespace kvorum::ctl

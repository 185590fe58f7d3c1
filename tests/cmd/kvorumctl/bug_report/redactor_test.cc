#include "cmd/kvorumctl/bug_report/redactor.h"

#include <gtest/gtest.h>

#include <string>

namespace kvorum::ctl {
namespace {

TEST(RedactorTest, HidesTheLabelsOfQuotasWithAnyEscapes) {
  const std::string other = "# HELP a \"b\"\ngrpc_server_started_total{grpc_method=\"Put\"} 3\n";
  const std::string quota = "kvorum_prefix_quota_used_bytes";
  EXPECT_EQ(Redactor().RedactMetrics(other + quota + R"({parent="/a\\",prefix="/\"b\"} \n"} 7)" +
                                     "\n" + quota + R"({parent="",prefix="/a\\"} 8)" + "\n" +
                                     quota + R"({prefix="truncated)"),
            other + quota + "{parent=\"hidden-1\",prefix=\"hidden-2\"} 7\n" + quota +
                "{parent=\"\",prefix=\"hidden-1\"} 8\n" + quota + "{prefix=\"hidden-3\"\n");
}

TEST(RedactorTest, SettingsStayComparable) {
  Redactor redactor;
  const auto redacted = [&](const char* name, const char* value) {
    kvorumpb::DescribeResponse response;
    kvorumpb::Setting* const setting = response.add_shared_settings();
    setting->set_name(name);
    setting->set_value(value);
    redactor.Redact(&response);
    return response.shared_settings(0).value();
  };
  EXPECT_EQ(redacted("prefix-quota", "/a/=1"), "hidden-1");
  EXPECT_EQ(redacted("prefix-quota", "/b/=1"), "hidden-2");
  EXPECT_EQ(redacted("prefix-quota", "/a/=1"), "hidden-1");
  EXPECT_EQ(redacted("prefix-quota", ""), "");
  EXPECT_EQ(redacted("discovery-token", "t"), "hidden-3");
  EXPECT_EQ(redacted("auth-token", "simple"), "simple");
}

}  // namespace
}  // namespace kvorum::ctl

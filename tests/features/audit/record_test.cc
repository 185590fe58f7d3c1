#include "features/audit/record.h"

#include "features/audit/denied_target.h"
#include "features/audit/key_filter.h"
#include "features/audit/options.h"
#include "features/audit/reverse_reader.h"
#include "proto/relay.pb.h"
#include "tests/features/audit/log_fixture.h"

namespace kvorum::audit {
namespace {

std::string KeyField(std::string_view bytes) {
  std::string out;
  AppendBytesField(&out, "key", bytes);
  return out;
}

TEST(AuditRecordTest, OnlyPrintableTextIsWrittenAsText) {
  EXPECT_EQ(KeyField("/a b"), R"(,"key":"/a b")");
  EXPECT_EQ(KeyField("é\"\\"), R"(,"key":"é\"\\")");
  EXPECT_EQ(KeyField("\xff"), R"(,"key_base64":"/w==")");
  for (const char* hostile : {"a\nb", "\x1b[2J", "\x7f", "\xc2\x9b", "\xe2\x80\xa8"}) {
    EXPECT_TRUE(KeyField(hostile).starts_with(R"(,"key_base64":)")) << KeyField(hostile);
  }
}

TEST(AuditRecordTest, NamesCannotForgeFieldsAndAreBounded) {
  const server::Caller caller{.user = R"(x\","revision":7,"revision)",
                              .certificate_name = std::string(1 << 20, 'c')};
  Record record = PutRecord("k", 42);
  record.caller = &caller;
  const std::string line = R"({"time":"")" + EncodeLine(record).text;
  EXPECT_EQ(PeekNumber(line, "revision"), 42);
  EXPECT_LT(line.size(), 2 * kMaxNameBytes);
  EXPECT_EQ(nlohmann::json::parse(line)["user"], caller.user);
  EXPECT_EQ(nlohmann::json::parse(line)["certificate_truncated"], true);
}

TEST(AuditRecordTest, ALongRecordContinuesOnFurtherLines) {
  const std::string key(kLineTargetBytes / 2, 'k');
  Record record = PutRecord(key, 2);
  record.subject.ops.resize(5, {.key = key});
  RecordLine line;
  for (size_t i = 0; i < 3; ++i) {
    line = EncodeLine(record, line.next_op);
    auto parsed = nlohmann::json::parse(R"({"time":"")" + line.text);
    EXPECT_EQ(parsed["keys"].size(), i < 2 ? 2u : 1u);
    EXPECT_EQ(parsed.contains("more"), i < 2);
    EXPECT_EQ(parsed["revision"], 2);
  }
  EXPECT_EQ(line.next_op, 5u);
}

TEST(AuditKeyFilterTest, ARangeIsExcludedOnlyAsAWhole) {
  const Options options{.exclude_prefixes = {"/l/", "\xff"}};
  const std::string_view unbounded("\0", 1);
  EXPECT_TRUE(IsExcluded(options, "/l/a"));
  EXPECT_TRUE(IsExcluded(options, "/l/", "/l0"));
  EXPECT_TRUE(IsExcluded(options, "\xff", unbounded));
  EXPECT_FALSE(IsExcluded(options, "/l"));
  EXPECT_FALSE(IsExcluded(options, "/l/", "/l00"));
  EXPECT_FALSE(IsExcluded(options, "/l/", unbounded));
  EXPECT_FALSE(IsExcluded(options, "/", "/l/a"));
}

TEST(AuditKeyFilterTest, AReadIsAuditedIfItOverlapsAPrefix) {
  const Options options{.exclude_prefixes = {"/s/public/"}, .read_prefixes = {"/s/"}};
  EXPECT_TRUE(IsAudited(options, {.key = "/s/a"}));
  EXPECT_TRUE(IsAudited(options, {.key = "/", .range_end = "0"}));
  EXPECT_TRUE(IsAudited(options, {.key = "", .range_end = std::string_view("\0", 1)}));
  EXPECT_FALSE(IsAudited(options, {.key = "/", .range_end = "/s/"}));
  EXPECT_FALSE(IsAudited(options, {.key = "/s0", .range_end = "z"}));
  EXPECT_FALSE(IsAudited(options, {.key = "/s/public/a"}));
}

TEST(DeniedTargetTest, AnUnreadRelayRequestNamesNoMember) {
  const auto* const service = kvorumpb::RelayRequest::descriptor()->file()->service(0);
  EXPECT_EQ(DeniedTargetFields(*service->FindMethodByName("Ask"), api::ByteBuffer()), "");
}

}  // namespace
}  // namespace kvorum::audit

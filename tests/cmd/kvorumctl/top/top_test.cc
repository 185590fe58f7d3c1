#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include <nlohmann/json.hpp>

#include "base/strings.h"
#include "cmd/kvorumctl/top/rates.h"
#include "cmd/kvorumctl/top/report.h"

namespace kvorum::ctl::top {
namespace {

constexpr auto kByWrites = kvorumpb::ActivityRequest::WRITES;

MemberSample SampleOf(const std::string& name, int64_t seconds) {
  MemberSample sample = {.name = name};
  sample.response.set_elapsed_microseconds(seconds * 1'000'000);
  return sample;
}

// Adds a prefix and a user of the same name.
void AddWrites(const std::string& name, int64_t writes, MemberSample* sample) {
  kvorumpb::ActivityResponse& response = sample->response;
  response.mutable_total()->set_writes(response.total().writes() + writes);
  kvorumpb::PrefixActivity* const prefix = response.add_prefixes();
  prefix->set_prefix(name);
  prefix->mutable_counts()->set_writes(writes);
  kvorumpb::ClientActivity* const client = response.add_clients();
  client->mutable_client()->set_user(name);
  client->mutable_counts()->set_writes(writes);
}

TEST(TopTest, SumsEachMembersOwnRatesBeforeApplyingTheLimit) {
  MemberSample a = SampleOf("a", 1);
  MemberSample b = SampleOf("b", 2);
  MemberSample failed = SampleOf("c", 1);
  failed.status = absl::UnavailableError("down");
  AddWrites("local", 15, &a);
  AddWrites("spread", 10, &a);
  AddWrites("spread", 20, &b);
  AddWrites("ignored", 99, &failed);
  a.response.add_slow_watchers()->set_revisions_behind(500);
  b.response.add_slow_watchers()->set_revisions_behind(700);
  const ClusterRates cluster = Combine({a, b, failed}, kByWrites, 1);
  EXPECT_EQ(cluster.total.writes, 35);
  ASSERT_EQ(cluster.prefixes.size(), 1u);
  EXPECT_EQ(cluster.prefixes[0].names[0], "spread");
  EXPECT_EQ(cluster.clients.at(0).rates.writes, 20);
  ASSERT_EQ(cluster.slow_watchers.size(), 1u);
  EXPECT_EQ(cluster.slow_watchers[0].member, "b");
  EXPECT_TRUE(RatesText(cluster, {}).ends_with("WARNING: Member c is not included: down\n"));
}

TEST(TopTest, OmitsWatchersThatAreOnlyMomentarilyBehind) {
  MemberSample sample = SampleOf("a", 1);
  sample.response.add_slow_watchers()->set_revisions_behind(3);
  EXPECT_TRUE(Combine({sample}, kByWrites, 10).slow_watchers.empty());
  sample.response.add_slow_watchers()->set_blocked_milliseconds(100);
  sample.response.add_slow_watchers()->set_queued_bytes(8 << 20);
  EXPECT_EQ(Combine({sample}, kByWrites, 10).slow_watchers.size(), 2u);
}

TEST(TopTest, NamesStayText) {
  const std::string name = "\x1b[2J\xff";
  MemberSample sample = SampleOf(name, 1);
  AddWrites(name, 1, &sample);
  sample.response.add_slow_watchers()->set_key(name + std::string(300, 'k'));
  sample.response.mutable_slow_watchers(0)->set_revisions_behind(500);
  const MemberSample failed = {.name = name, .status = absl::UnknownError(name)};
  const ClusterRates cluster = Combine({sample, failed}, kByWrites, 10);
  const std::string text = RatesText(cluster, {});
  EXPECT_EQ(text.find_first_of("\x1b\xff"), std::string::npos);
  EXPECT_NE(text.find("k...k"), std::string::npos);
  const auto json = nlohmann::json::parse(RatesJson(cluster, {}));
  EXPECT_EQ(json["prefixes"][0]["prefix"], "G1sySv8=");
}

TEST(TopTest, FitsTheScreen) {
  MemberSample sample = SampleOf("a", 1);
  for (int i = 0; i < 30; ++i) AddWrites(StrCat("p", i), i, &sample);
  const ClusterRates cluster = Combine({sample}, kByWrites, 30);
  EXPECT_EQ(std::ranges::count(FittedRatesText(cluster, {}, 23), '\n'), 23);
  EXPECT_NE(FittedRatesText(cluster, {}, 0).find("p29"), std::string::npos);
  EXPECT_EQ(FittedRatesText(cluster, {}, 100), RatesText(cluster, {}));
}

}  // namespace
}  // namespace kvorum::ctl::top

#include "server/discovery/join_cluster.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <utility>
#include <vector>

#include "tests/testing/expect_ok.h"

namespace kvorum::server::discovery {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr char kSizeKey[] = "/_etcd/registry/t/_config/size";

std::string MemberKey(int id) {
  return "/_etcd/registry/t/members/" + HexId(static_cast<uint64_t>(id));
}
std::string PeersOf(int id) {
  const std::string name = "m" + std::to_string(id);
  return name + "=http://" + name + ":2380";
}

// An in-memory discovery service. Other members register while a caller waits for them.
class FakeRegistry : public Registry {
 public:
  void Enter(const std::string& key, const std::string& value) {
    const auto [row, is_new] = rows_.try_emplace(key, RegistryRow{.key = key});
    ++revision_;
    if (is_new) row->second.create_revision = revision_;
    row->second.value = value;
    history_.push_back(row->second);
  }
  void EnterMember(int id) { Enter(MemberKey(id), PeersOf(id)); }
  bool Has(const std::string& key) const { return rows_.contains(key); }

  StatusOr<Listing> Get(const std::string& key) override {
    RETURN_IF_ERROR(NextFailure());
    Listing listing{.revision = revision_};
    if (const auto row = rows_.find(key); row != rows_.end()) listing.rows = {row->second};
    return listing;
  }
  StatusOr<Listing> List(const std::string& prefix) override {
    RETURN_IF_ERROR(NextFailure());
    Listing listing{.revision = revision_};
    for (const auto& [key, row] : rows_) {
      if (key.starts_with(prefix)) listing.rows.push_back(row);
    }
    return listing;
  }
  Status Put(const std::string& key, const std::string& value) override {
    RETURN_IF_ERROR(NextFailure());
    Enter(key, value);
    return absl::OkStatus();
  }
  Status Watch(const std::string& prefix, int64_t revision,
               const std::function<bool(const RegistryRow&)>& on_row) override {
    for (size_t next = static_cast<size_t>(revision) - 1;; ++next) {
      if (next == history_.size()) {
        if (later.empty()) return absl::UnavailableError("the stream broke off");
        EnterMember(later.front());
        later.pop_front();
      }
      if (history_[next].key.starts_with(prefix) && !on_row(history_[next])) {
        return absl::OkStatus();
      }
    }
  }

  std::deque<int> later;        // These register during a Watch, which then fails.
  std::deque<Status> failures;  // The results of the next calls.

 private:
  Status NextFailure() {
    if (failures.empty()) return absl::OkStatus();
    const Status failure = failures.front();
    failures.pop_front();
    return failure;
  }

  std::map<std::string, RegistryRow> rows_;
  std::vector<RegistryRow> history_;  // By revision, starting at 1.
  int64_t revision_ = 0;
};

class JoinClusterTest : public ::testing::Test {
 protected:
  StatusOr<std::string> Join(int id, const std::string& token = "t") {
    const Joiner joiner{
        .token = token, .id = MemberId(static_cast<uint64_t>(id)), .peers = PeersOf(id)};
    return JoinCluster(registry_, joiner, [this](Duration pause) {
      pauses_.push_back(std::chrono::duration_cast<std::chrono::seconds>(pause).count());
      if (on_pause_) std::exchange(on_pause_, nullptr)();
    });
  }
  std::string Refusal(int id) { return std::string(Join(id).status().message()); }

  FakeRegistry registry_;
  std::vector<int64_t> pauses_;  // In seconds.
  std::function<void()> on_pause_;
};

TEST_F(JoinClusterTest, AMemberWaitsUntilTheClusterHasItsSize) {
  registry_.Enter(kSizeKey, "3");
  registry_.EnterMember(7);
  registry_.later = {5, 6};
  ASSERT_OK_AND_ASSIGN(const std::string cluster, Join(1));
  EXPECT_EQ(cluster, "m7=http://m7:2380,m1=http://m1:2380,m5=http://m5:2380")
      << "in the order in which they came";
  EXPECT_THAT(registry_.later, ElementsAre(6)) << "nobody waits for more than that";
  EXPECT_THAT(pauses_, IsEmpty());
}

TEST_F(JoinClusterTest, SequentialJoinsFindTheSameCluster) {
  registry_.Enter(kSizeKey, "2");
  registry_.later = {2};
  ASSERT_OK_AND_ASSIGN(const std::string first, Join(1));
  ASSERT_OK_AND_ASSIGN(const std::string second, Join(2));
  EXPECT_EQ(first, second);
  ASSERT_OK_AND_ASSIGN(const std::string again, Join(1));
  EXPECT_EQ(first, again) << "who has a place keeps it";
}

TEST_F(JoinClusterTest, AFullClusterIsLeftAlone) {
  registry_.Enter(kSizeKey, "2");
  registry_.EnterMember(1);
  registry_.EnterMember(2);
  EXPECT_EQ(Refusal(3), "discovery: cluster is full");
  EXPECT_FALSE(registry_.Has(MemberKey(3)));
}

// Both members saw the last free slot.
TEST_F(JoinClusterTest, RejectsTheLaterOfTwoMembersForTheLastSlot) {
  registry_.Enter(kSizeKey, "1");
  registry_.failures = {absl::OkStatus(), absl::OkStatus(), absl::UnavailableError("busy")};
  on_pause_ = [this] { registry_.EnterMember(2); };
  EXPECT_EQ(Refusal(1), "discovery: cluster is full");
}

TEST_F(JoinClusterTest, ATokenNeedsASize) {
  EXPECT_EQ(Refusal(1), "discovery: size key not found");
  for (const char* size : {"", "0", "-3", "three", "3 ", "99999999999"}) {
    registry_.Enter(kSizeKey, size);
    EXPECT_EQ(Refusal(1), "discovery: size key is bad") << size;
  }
  EXPECT_FALSE(registry_.Has(MemberKey(1)));
}

TEST_F(JoinClusterTest, RetriesAnUnavailableServiceWithBackoff) {
  registry_.Enter(kSizeKey, "1");
  registry_.failures.assign(10, absl::UnavailableError("connection refused"));
  EXPECT_OK(Join(1));
  EXPECT_THAT(pauses_, ElementsAre(2, 4, 8, 16, 32, 64, 128, 256, 256, 256));
}

TEST_F(JoinClusterTest, DoesNotRetryAfterAnAuthenticationFailure) {
  registry_.failures = {absl::FailedPreconditionError("authentication failed")};
  EXPECT_EQ(Refusal(1), "authentication failed");
  EXPECT_THAT(pauses_, IsEmpty());
}

TEST_F(JoinClusterTest, FindsMembersThatRegisteredDuringAnOutage) {
  registry_.Enter(kSizeKey, "3");
  registry_.later = {2};
  on_pause_ = [this] { registry_.EnterMember(3); };
  ASSERT_OK_AND_ASSIGN(const std::string cluster, Join(1));
  EXPECT_EQ(cluster, PeersOf(1) + "," + PeersOf(2) + "," + PeersOf(3));
  EXPECT_THAT(pauses_, ElementsAre(2));
}

TEST_F(JoinClusterTest, IgnoresRecordsThatAreNotMembers) {
  registry_.Enter(kSizeKey, "2");
  registry_.Enter(MemberKey(8), "http://m8:2380");
  registry_.Enter(MemberKey(9), " m9=http://m9:2380\n");
  ASSERT_OK_AND_ASSIGN(const std::string cluster, Join(1));
  EXPECT_EQ(cluster, "m9=http://m9:2380,m1=http://m1:2380");
}

TEST_F(JoinClusterTest, FailsIfAMemberHasAnInvalidUrl) {
  registry_.Enter(kSizeKey, "2");
  registry_.Enter(MemberKey(9), "m9=m9:2380");
  EXPECT_EQ(Refusal(1), "discovery: invalid peer URL");
}

TEST_F(JoinClusterTest, TreatsSlashesInATokenAsAPath) {
  registry_.Enter("/_etcd/registry/a/b/_config/size", "1");
  EXPECT_OK(Join(1, "a//b/"));
  EXPECT_TRUE(registry_.Has("/_etcd/registry/a/b/members/1"));
}

}  // namespace
}  // namespace kvorum::server::discovery

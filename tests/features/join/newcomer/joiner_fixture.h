#pragma once
// JoinerTest runs Joiner, with its decisions and its directory, on in-memory disks. The peers are
// other joiners, or a fake running cluster that applies the leader's real rules at once.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <map>

#include "features/join/newcomer/joiner.h"
#include "server/bootstrap/bootstrap.h"
#include "tests/features/join/fixture.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"
#include "tests/testing/manual_clock.h"
#include "wal/inspect.h"

namespace kvorum::join {

inline Status Damage() { return absl::DataLossError("walpb: crc mismatch"); }

inline std::string ListOf(const std::vector<uint64_t>& members) {
  std::string list;
  for (const uint64_t n : members) StrAppend(&list, NameOfMember(n), "=", UrlOf(n), ",");
  return list;
}

class JoinerTest : public testing::Test {
 protected:
  struct Host : JoinPort {
    void ServeJoins(Handlers given) override { handlers = std::move(given); }
    void SendJoinRequest(const std::string& url, const std::string& address, std::string request,
                         Duration, Done done) override {
      done(test->Deliver(address.empty() ? url : address, request));
    }
    void FetchSpace(const std::string&, Duration, const Done& done) override { done(test->space_); }
    server::DataPaths paths() const { return server::DataPaths::Of(config); }
    bool HasWal() { return wal::Exists(*env, paths().wal); }
    wal::Metadata Identity() { return wal::Inspect(*env, paths().wal).value().replay.metadata; }
    bool started() const { return joiner && joiner->outcome(); }

    JoinerTest* test = nullptr;
    server::Config config;
    Options options;
    std::unique_ptr<FaultEnv> env;
    Hooks hooks;
    bool reported_removal = false;
    Handlers handlers;
    std::optional<Joiner> joiner;  // Empty while the host is down.
    Status error;
    std::string reason;
  };

  JoinerTest() { Reset(); }

  // Stops and wipes all hosts, whose list has the members 1 to 3.
  void Reset() {
    for (uint64_t n = 1; n < hosts_.size(); ++n) {
      Host& host = hosts_[n];
      Wipe(n);
      host.test = this;
      host.config.external_bootstrap = true;
      host.config.name = NameOfMember(n);
      host.config.data_dir = "/data";
      host.config.initial_advertise_peer_urls = {UrlOf(n)};
      host.config.initial_cluster = ListOf({1, 2, 3});
      host.config.log_bounds.segment_bytes = 8 << 10;
      host.hooks.on_wait = [&host](const std::string& reason) { host.reason = reason; };
      host.hooks.on_removed = [&host] { host.reported_removal = true; };
    }
    running_.clear();
    cluster_ = HealthyCluster(3);
  }
  // Gives host `n` a list with one name, which resolves to `hosts`. Their URLs serve as addresses.
  void UseSeed(uint64_t n, const std::vector<uint64_t>& hosts) {
    hosts_[n].config.initial_cluster = "seed=http://seed:2380";
    hosts_[n].hooks.resolve = [hosts](const std::string&) {
      std::vector<std::string> addresses(hosts.size());
      std::ranges::transform(hosts, addresses.begin(), UrlOf);
      return addresses;
    };
  }
  void Stop(uint64_t n) { hosts_[n].joiner.reset(); }
  void Wipe(uint64_t n) {
    Stop(n);
    hosts_[n].env = std::make_unique<FaultEnv>(clock_);
  }
  void Start(uint64_t n, const Status& damage = absl::OkStatus()) {
    Host& host = hosts_[n];
    host.handlers = {};
    host.reason.clear();
    host.joiner.emplace(
        Joiner::Deps{.config = &host.config,
                     .options = host.options,
                     .env = host.env.get(),
                     .clock = &clock_,
                     .random = random_.get(),
                     .port = &host,
                     .query_members = [this](const auto&) { return QueryMembers(); },
                     .hooks = host.hooks});
    host.error = host.joiner->Begin(damage);
    if (!host.error.ok()) Stop(n);
  }
  void StartAll(const std::vector<uint64_t>& members) {
    for (const uint64_t n : members) Start(n);
  }
  void Step(uint64_t n) {
    Host& host = hosts_[n];
    if (!host.joiner || host.started()) return;
    host.error = host.joiner->Step().status();
    if (!host.error.ok()) Stop(n);
  }
  // Steps all hosts for 20 election timeouts, or until `done` returns true.
  void Run(const std::function<bool()>& done = [] { return false; }) {
    for (int round = 0; round < 40; ++round) {
      clock_.Advance(std::chrono::milliseconds(500));
      for (uint64_t n = 1; n < hosts_.size(); ++n) {
        if (done()) return;
        Step(n);
      }
    }
  }
  // Gives host `n` the WAL of member `n` of the running cluster, with one entry from a leader.
  void GiveData(uint64_t n) {
    Host& host = hosts_[n];
    ASSERT_OK(server::CreateMemberLog(host.config, *host.env, clock_,
                                      {.cluster = kCluster, .self = MemberId(n), .joins = true}));
    ASSERT_OK_AND_ASSIGN(const auto opened, wal::Wal::Open(*host.env, host.paths().wal, {}));
    const std::vector<LogEntry> entries = {{.term = Term(2), .index = Index(1)}};
    ASSERT_OK(opened.wal->Append({.term = Term(2)}, entries));
    ASSERT_OK(opened.wal->Close());
    host.env->SyncEverything();
  }
  // Calls `scenario` with each change of a disk as the point of a crash. The scenario arms the
  // crash with its argument, and returns false if the crash did not strike.
  void ForEachCrash(const std::function<bool(const std::function<void(Host&)>& arm)>& scenario) {
    for (const bool power_loss : {false, true}) {
      power_loss_ = power_loss;
      int64_t nth = 0;
      do {
        Reset();
        ++nth;
      } while (scenario([nth](Host& host) { host.env->Inject({.nth = nth, .power_off = true}); }) &&
               !HasFailure());
      EXPECT_GT(nth, 10);
      ASSERT_FALSE(HasFailure()) << "change " << nth << ", power loss " << power_loss;
    }
  }
  // Returns false if host `n` has not crashed.
  bool Reboot(uint64_t n) {
    Host& host = hosts_[n];
    host.env->ClearFaults();
    if (host.error.ok()) return false;
    if (power_loss_) {
      host.env->PowerOn({.files = Unsynced::kSectorsKept,
                         .names = Unsynced::kPrefixKept,
                         .seed = random_->Next()});
    } else {
      host.env->PowerOnWithoutLoss();
    }
    return true;
  }
  void ExpectOneCluster(const std::vector<uint64_t>& members) {
    for (const uint64_t n : members) {
      ASSERT_TRUE(hosts_[n].started()) << n << ": " << hosts_[n].reason << hosts_[n].error;
      EXPECT_EQ(hosts_[n].Identity().cluster, hosts_[members[0]].Identity().cluster);
      EXPECT_FALSE(hosts_[n].env->Exists("/data/member/JOIN"));
    }
  }
  void ExpectWaiting(uint64_t n, const std::string& reason) {
    EXPECT_FALSE(hosts_[n].HasWal()) << n;
    EXPECT_THAT(hosts_[n].reason, testing::StartsWith(reason)) << n;
  }
  // Expects that host `n` has started as a new learner, and returns its ID.
  MemberId ExpectJoined(uint64_t n) {
    EXPECT_TRUE(hosts_[n].started()) << hosts_[n].reason << hosts_[n].error;
    if (!hosts_[n].started()) return {};
    const wal::Metadata identity = hosts_[n].Identity();
    EXPECT_EQ(identity.cluster, kCluster);
    EXPECT_NE(identity.node, MemberId(n));
    EXPECT_TRUE(cluster_.table.members.contains(identity.node) &&
                cluster_.table.members.at(identity.node).is_learner);
    return identity.node;
  }
  // Members 1 and 2 run, and member 3 has been silent for long enough to be replaced.
  void LoseMember3() {
    running_ = {{1, {}}, {2, {}}};
    Observe(&cluster_, 11, {3});
  }

  server::Peers::Cluster Listing() const {
    server::Peers::Cluster listing{.id = kCluster};
    for (const auto& [id, member] : cluster_.table.members) listing.members.push_back(member);
    return listing;
  }
  StatusOr<server::Peers::Cluster> QueryMembers() {
    RETURN_IF_ERROR(query_error_);
    return Listing();
  }
  Verdict Lead(const Request& request) {
    const Admission admission = Admit(request, cluster_);
    const server::MemberInfo& member = admission.member;
    if (admission.action == Admission::Action::kAssign) return {Verdict::Kind::kAssigned, member};
    const bool is_learner = admission.action == Admission::Action::kAdd;
    if (is_learner || admission.action == Admission::Action::kAddVoter) {
      cluster_.table.members[member.id] = {
          .id = member.id, .peer_urls = member.peer_urls, .is_learner = is_learner};
    } else if (admission.action != Admission::Action::kNone) {
      cluster_.table.members.erase(member.id);
      cluster_.table.removed.insert(member.id);
    }
    return admission.verdict;
  }
  StatusOr<std::string> Deliver(const std::string& url, const std::string& bytes) {
    uint64_t n = 1;
    while (n < hosts_.size() && UrlOf(n) != url) ++n;
    if (n == hosts_.size()) return absl::UnavailableError("no such host");
    if (const auto delayed = delayed_.extract(n)) return delayed.mapped();
    if (const auto member = running_.find(n); member != running_.end()) {
      if (!member->second.has_flag) return absl::UnimplementedError("404");
      ASSIGN_OR_RETURN(const Request request, ParseRequest(bytes));
      return Encode(Response{
          .sender = {.phase = Phase::kRunning,
                     .id = MemberId(n),
                     .name = NameOfMember(n),
                     .peer_urls = {url},
                     .cluster = member->second.cluster,
                     .has_data = true,
                     .leader = member->second.leader.value_or(cluster_.self),
                     .members = member->second.stale_members.value_or(Listing().members),
                     .replaying = member->second.replaying,
                     .size = cluster_.size,
                     .replaced = member->second.replaced},
          .same_token = member->second.has_token && request.token_digest == cluster_.token_digest,
          .verdict = request.join ? Lead(request) : Verdict()});
    }
    StatusOr<std::string> response = absl::UnavailableError("connection refused");
    if (hosts_[n].joiner) {
      hosts_[n].handlers.on_request(bytes, [&](auto given) { response = std::move(given); });
    }
    return response;
  }
  std::string ResponseOfHost(uint64_t n) {
    return Deliver(UrlOf(n), Encode(JoinRequestOf(5, MemberId(5)))).value();
  }
  State StateOf(uint64_t n) { return ParseResponse(ResponseOfHost(n)).value().sender; }

  struct Running {
    bool has_flag = true;
    ClusterId cluster = kCluster;
    std::optional<std::vector<server::MemberInfo>> stale_members;
    bool replaying = false;
    std::vector<MemberId> replaced;
    bool has_token = true;
    std::optional<MemberId> leader;
  };
  Status query_error_;
  StatusOr<std::string> space_ = absl::UnimplementedError("404");  // The leader's Topic::kSpace.
  ManualClock clock_;
  const std::unique_ptr<Random> random_ = NewSeededRandom(1);
  std::array<Host, 6> hosts_;  // By member number, from 1.
  std::map<uint64_t, Running> running_;
  LeaderView cluster_;
  std::map<uint64_t, std::string> delayed_;  // Each replaces the next response of its host.
  bool power_loss_ = false;
};

}  // namespace kvorum::join

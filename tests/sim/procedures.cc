#include "tests/sim/procedures.h"

#include <algorithm>
#include <cstdlib>
#include <sstream>

#include "base/check.h"
#include "base/strings.h"
#include "cmd/kvorumutl/utl.h"
#include "proto/rpc.pb.h"
#include "tests/sim/coverage.h"
#include "wal/segment.h"

namespace kvorum::sim {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)

constexpr char kLiveMemberDir[] = "/data/member";

CoveragePoint older_copy_refused("procedure: older copy of member/ refused");
CoveragePoint cluster_restored("procedure: cluster restored");
CoveragePoint cluster_forced("procedure: new cluster forced");

// Changes the files of a halted node durably.
void EditFiles(Node& node, const std::function<void(Env&)>& edit) {
  node.disk().WithoutFaults([&](Env& env) {
    edit(env);
    static_cast<FaultEnv&>(env).SyncEverything();
  });
}

void CopyTree(Env& env, const std::string& from, const std::string& to) {
  if (!env.Stat(from).value().is_directory) {
    CHECK_OK(env.WriteFile(to, env.ReadFile(from).value()));
    return;
  }
  CHECK_OK(env.CreateDir(to));
  const std::vector<std::string> names = env.List(from).value();
  for (const std::string& name : names) CopyTree(env, JoinPath(from, name), JoinPath(to, name));
}

void ReplaceMemberDir(Env& env, const std::string& with) {
  CHECK_OK(env.RemoveAll(kLiveMemberDir));
  CHECK_OK(env.Rename(with, kLiveMemberDir));
}

template <typename Request>
Request ForAllKeys() {
  Request request;
  request.set_key(std::string(1, '\0'));
  request.set_range_end(std::string(1, '\0'));
  return request;
}

}  // namespace

Procedures::Procedures(SimulatedCluster* cluster, Workload* workload)
    : cluster_(*cluster),
      workload_(*workload),
      scheduler_(cluster->scheduler()),
      draw_(scheduler_.NewRandom()) {
  for (const server::MemberInfo& member : cluster_.members()) {
    members_.push_back(&cluster_.NodeOf(member));
    if (!member.is_learner) voters_.push_back(members_.back());
  }
}

bool Procedures::Supports(const Settings& settings) {
  return !settings.auto_join() && !settings.backup && settings.config.quota_backend_bytes == 0;
}

void Procedures::Run() {
  cluster_.StopFollowingMembership();
  cluster_.network().ExchangeDirectoryIds();
  // The members record each other's IDs, and abandoned writes arrive.
  scheduler_.Sleep(Network::kMaxMessageDelay);
  expected_ = Read(*voters_.front());
  for (int64_t n = draw_.Between(0, 2); n > 0; --n) RevertUpgrade(*voters_.front());
  draw_.OneIn(3) ? ForceNewCluster() : Restore();
}

// ---- The procedures ----

// Node fails the run if a crash leaves a marker that refuses the current member/.
void Procedures::RevertUpgrade(Node& node) {
  Begin("upgrade");
  Halt(node);
  EditFiles(node, [](Env& env) { CopyTree(env, kLiveMemberDir, "/older"); });
  node.overrides().expect_rollback = true;
  StartWithCrashes({&node});
  Write(node);

  Halt(node);
  EditFiles(node, [](Env& env) {
    CHECK_OK(env.Rename(kLiveMemberDir, "/current"));
    CHECK_OK(env.Rename("/older", kLiveMemberDir));
  });
  const bool keeps_flag = draw_.OneIn(2);
  node.overrides().expect_rollback = keeps_flag;
  node.overrides().required_refusal = "was replaced by an older copy";
  node.Release();
  Await("the older copy was not refused", [&] { return node.held(); });
  older_copy_refused.Hit();

  EditFiles(node, [](Env& env) { ReplaceMemberDir(env, "/current"); });
  StartWithCrashes({&node});
  ExpectKeys(voters_);
  // etcd's restore tools reject a data directory with any other file.
  if (!keeps_flag && node.disk().List("/data").value().size() != 1) Fail("a marker has remained");
}

// The token is unchanged, so an unchanged membership gets its former cluster and member IDs.
void Procedures::Restore() {
  Begin("restore");
  Node& source = *draw_.OneOf(voters_);
  Write(source);
  const std::string snapshot = source.SaveSnapshot();
  Call<etcdserverpb::DeleteRangeResponse>(source, ForAllKeys<etcdserverpb::DeleteRangeRequest>());
  EndHistory();

  Node* const absent = members_.size() >= 3 && !draw_.OneIn(4) ? draw_.OneOf(members_) : nullptr;
  std::vector<Node*> restored = members_;
  std::erase(restored, absent);
  for (Node* const node : members_) node->overrides().may_diverge = absent != nullptr;
  for (Node* const node : restored) RestoreOn(*node, snapshot);
  if (absent != nullptr && draw_.OneIn(2)) absent->Release();
  StartWithCrashes(restored);
  Write(*draw_.OneOf(restored));
  if (absent != nullptr) {
    absent->Release();
    scheduler_.Sleep(8s);
    ExpectKeys(restored);
    if (absent->serving()) Fail("the member that missed the restore serves clients");
    Halt(*absent);
    RestoreOn(*absent, snapshot);
    StartWithCrashes({absent});
  }
  // A later start must keep the ID that the peers have recorded.
  Node& restarted = *draw_.OneOf(members_);
  Halt(restarted);
  StartWithCrashes({&restarted});
  ExpectKeys(members_);
  cluster_restored.Hit();
}

// The survivor has acknowledged the last write, but may lose the commit index that covers it.
void Procedures::ForceNewCluster() {
  Begin("forced cluster");
  Node& survivor = *draw_.OneOf(voters_);
  const MemberId id = survivor.member_id();
  Write(survivor);
  if (!survivor.config().apply_after_local_sync) {
    Await("the survivor has not synced its write", [&] { return !survivor.has_gap(); });
  }
  EndHistory();
  survivor.config().force_new_cluster = true;
  StartWithCrashes({&survivor});
  Write(survivor);

  Halt(survivor);
  survivor.config().force_new_cluster = false;
  StartWithCrashes({&survivor});
  for (Node* const node : members_) {
    node->overrides().may_diverge = node != &survivor;
    node->Release();
  }
  Await("a former member has not exited", [this] { return cluster_.ActiveNodes().size() == 1; });
  ExpectKeys({&survivor});
  if (survivor.member_id() != id || survivor.Members().size() != 1) {
    Fail("the survivor is not the only member, or has another ID");
  }
  cluster_forced.Hit();
}

// ---- Their steps ----

void Procedures::Halt(Node& node) {
  node.Hold();
  if (draw_.OneIn(3)) {
    node.Terminate();
  } else {
    node.Crash(draw_.OneOf({Node::Ending::kExit, Node::Ending::kPowerLoss}));
  }
  Await("a member has not stopped", [&] { return node.process() == nullptr; });
}

void Procedures::EndHistory() {
  for (Node* const node : members_) {
    node->Hold();
    node->Crash(Node::Ending::kPowerLoss);
    node->DetachObserver();
    // As in etcd, these optional checks stop a cluster that finds a peer with another history.
    server::Config& config = node->config();
    config.initial_corrupt_check = config.compact_hash_check = false;
    config.corrupt_check_time = Duration::zero();
  }
  workload_.ForgetRootToken();
}

// Upgrade markers stay beside member/, and sometimes the old directory IDs stay within it.
void Procedures::RestoreOn(Node& node, const std::string& snapshot) {
  EditFiles(node, [&](Env& env) {
    CHECK_OK(env.WriteFile("/snapshot", snapshot));
    std::ostringstream out;
    const int code =
        utl::Run({"kvorumutl", "snapshot", "restore", "/snapshot", "--skip-hash-check",
                  "--data-dir=/new", "--name=" + node.name(),
                  "--initial-advertise-peer-urls=" + Network::PeerUrl(node.number()),
                  "--initial-cluster=" + SimulatedCluster::InitialClusterOf(members_)},
                 {.env = &env, .clock = &scheduler_.world().clock(), .out = &out, .err = &out});
    if (code != 0) Fail(out.str());
    // Every start would otherwise read 64 MB of preallocated space.
    const std::string segment = JoinPath("/new/member/wal", wal::SegmentName().ToString());
    CHECK_OK(env.Open(segment, OpenMode::kReadWrite)
                 .value()
                 ->Truncate(node.config().log_bounds.segment_bytes));
    if (draw_.OneIn(2)) CopyTree(env, "/data/member/DIRECTORY-IDS", "/new/member/DIRECTORY-IDS");
    ReplaceMemberDir(env, "/new/member");
  });
}

void Procedures::StartWithCrashes(const std::vector<Node*>& nodes) {
  for (Node* const node : nodes) {
    node->overrides().crashing_starts = draw_.Between(0, 3);
    node->Release();
  }
  Await("a member is not serving", [&] { return std::ranges::all_of(nodes, &Node::serving); });
  for (Node* const node : nodes) {
    node->overrides().crashing_starts = 0;
    node->disk().Disarm();
  }
}

// ---- The model ----

template <typename Response>
Response Procedures::Call(const Node& node, const google::protobuf::Message& request) {
  Response response;
  Await("requests fail",
        [&] { return workload_.CallAsRoot(node.number(), request, &response).ok(); });
  return response;
}

// Each key is written once, so a repeated request changes no value.
void Procedures::Write(const Node& node) {
  etcdserverpb::PutRequest put;
  put.set_key(StrCat("procedure/", ++writes_));
  put.set_value(procedure_);
  Call<etcdserverpb::PutResponse>(node, put);
  expected_[put.key()] = put.value();
}

Procedures::Keys Procedures::Read(const Node& node) {
  const auto all =
      Call<etcdserverpb::RangeResponse>(node, ForAllKeys<etcdserverpb::RangeRequest>());
  Keys keys;
  for (const auto& kv : all.kvs()) {
    if (kv.lease() == 0) keys[kv.key()] = kv.value();
  }
  return keys;
}

void Procedures::ExpectKeys(const std::vector<Node*>& nodes) {
  for (const Node* const node : nodes) {
    const Keys keys = Read(*node);
    if (keys == expected_) continue;
    Fail(StrCat(node->name(), " has ", keys.size(), " keys that differ from the expected ",
                expected_.size()));
  }
}

void Procedures::Begin(const char* procedure) {
  procedure_ = procedure;
  scheduler_.Trace(StrCat("PROCEDURE ", procedure));
}

void Procedures::Await(std::string_view problem, const std::function<bool()>& condition) {
  for (const Duration deadline = scheduler_.Now() + 120s; !condition(); scheduler_.Sleep(50ms)) {
    if (scheduler_.Now() > deadline) Fail(problem);
  }
}

void Procedures::Fail(std::string_view problem) {
  scheduler_.Fail(StrCat(procedure_, ": ", problem));
  std::abort();  // The compiler does not trust [[noreturn]] on a virtual method.
}

}  // namespace kvorum::sim

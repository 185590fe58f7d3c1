#include "server/jobs/set_aside.h"

#include <absl/synchronization/mutex.h>

#include <memory>
#include <set>
#include <utility>

#include "base/metrics/metrics.h"
#include "base/utf8.h"
#include "proto/kvorum.pb.h"
#include "server/datadir/core_files.h"
#include "server/extension/host.h"
#include "server/stages/job_stage.h"

namespace kvorum::server {
namespace {

class SetAsideReport final : public Extension, public Job {
 public:
  SetAsideReport(Env& env, DataPaths paths, DataFiles feature_files)
      : env_(env), paths_(std::move(paths)), kinds_(std::begin(kCoreFiles), std::end(kCoreFiles)) {
    kinds_.insert(kinds_.end(), feature_files.begin(), feature_files.end());
  }

  using Extension::Step;
  TimePoint Step(TimePoint now) override {
    StatusOr<std::vector<std::string>> found = SurveySetAside(env_, paths_, kinds_);
    absl::MutexLock lock(&mutex_);
    if (found.ok()) found_ = *std::move(found);
    // An operator who has deleted a directory expects the report to end promptly.
    return now + std::chrono::seconds(found_.empty() ? 30 : 2);
  }

  void Describe(kvorumpb::DescribeResponse* response) const override {
    constexpr int kMaxDescribed = 16;
    absl::MutexLock lock(&mutex_);
    for (const std::string& path : found_) {
      if (response->replaced_copies_size() == kMaxDescribed) break;
      response->add_replaced_copies(Utf8OrEscaped(path));
    }
  }

 private:
  Env& env_;
  const DataPaths paths_;
  std::vector<DataFile> kinds_;
  mutable absl::Mutex mutex_;
  std::vector<std::string> found_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

StatusOr<std::vector<std::string>> SurveySetAside(Env& env, const DataPaths& paths,
                                                  DataFiles kinds) {
  const std::pair<std::string_view, std::string> dirs[] = {{"", paths.data},
                                                           {"member/", paths.member},
                                                           {"member/wal/", paths.wal},
                                                           {"member/snap/", paths.snap}};
  std::vector<std::string> found;
  std::multiset<const DataFile*> found_kinds;
  for (const auto& [relative, dir] : dirs) {
    const StatusOr<std::vector<std::string>> names = env.List(dir);
    if (absl::IsNotFound(names.status())) continue;
    RETURN_IF_ERROR(names.status());
    for (const std::string& name : *names) {
      for (const DataFile& kind : kinds) {
        if (!kind.set_aside || !kind.Matches(relative, name)) continue;
        found.push_back(JoinPath(dir, name));
        found_kinds.insert(&kind);
      }
    }
  }
  for (const DataFile& kind : kinds) {
    if (kind.gauge.name == nullptr) continue;
    const auto count = static_cast<int64_t>(found_kinds.count(&kind));
    metrics::Default()
        .AddGauge(kind.gauge.name, kind.gauge.help)
        .Set(kind.gauge.is_boolean ? count > 0 : count);
  }
  return found;
}

void AttachSetAsideReport(const ExtensionHost& host, DataFiles feature_files) {
  auto& report = host.extensions.Add(std::make_unique<SetAsideReport>(
      *host.deps.env, DataPaths::Of(host.server.config()), feature_files));
  report.Step(host.deps.clock->Now());  // The first scrape must already have the gauges.
  host.maintenance.Add(report);
}

}  // namespace kvorum::server

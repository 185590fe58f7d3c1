#pragma once
// FakeBackup restores an empty database.

#include "features/join/backup_source.h"
#include "mvcc/backend/directory/store_dir.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"

namespace kvorum::join {

// A backup whose every point is one empty database.
class FakeBackup final : public BackupSource {
 public:
  explicit FakeBackup(const std::unique_ptr<FaultEnv>* env) : env_(env) {}

  StatusOr<std::string> ChoosePoint() override {
    ++checks;
    return point;
  }
  StatusOr<RestoredFile> Restore(const std::string& dir, const OnProgress& on_progress) override {
    ++restores;
    RestoredFile file{
        .path = mvcc::StoreDirPath(dir, 0), .origin = point.value(), .warnings = warnings};
    during_restore();
    RETURN_IF_ERROR(on_progress("halfway"));
    RETURN_IF_ERROR(mvcc::CreateStoreDir({.env = env_->get(), .member_dir = dir}, 0).status());
    return file;
  }
  void RecordBootstrap() override {}
  std::unique_ptr<BackupSource> ForCommand(const server::LocalCommand&) const override {
    return std::make_unique<FakeBackup>(*this);
  }
  StatusOr<std::map<std::string, std::string>> DescribeTimelines() override {
    std::map<std::string, std::string> all = *other_timelines;
    all[timeline()] = *timelines;
    return all;
  }
  std::string timeline() const override { return "own"; }

  std::shared_ptr<std::string> timelines = std::make_shared<std::string>("one timeline");
  std::shared_ptr<std::map<std::string, std::string>> other_timelines =
      std::make_shared<std::map<std::string, std::string>>();
  std::vector<std::string> warnings;
  StatusOr<std::string> point = "point 1";
  std::function<void()> during_restore = [] {};
  int checks = 0;
  int restores = 0;

 private:
  const std::unique_ptr<FaultEnv>* env_;
};

}  // namespace kvorum::join

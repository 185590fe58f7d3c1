#pragma once
// FakeBackup restores an empty database.

#include "base/sha256.h"
#include "features/join/backup_source.h"
#include "mvcc/boltfile/writer.h"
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
    const RestoredFile file{
        .path = JoinPath(dir, "snapshot"), .origin = point.value(), .warnings = warnings};
    during_restore();
    RETURN_IF_ERROR(on_progress("halfway"));
    RETURN_IF_ERROR((*env_)->WriteFile(file.path, SnapshotBytes()));
    return file;
  }
  std::unique_ptr<BackupSource> ForCommand(const server::LocalCommand&) const override {
    return std::make_unique<FakeBackup>(*this);
  }
  StatusOr<std::string> DescribeTimelines() override { return *timelines; }

  std::shared_ptr<std::string> timelines = std::make_shared<std::string>("one timeline");
  std::vector<std::string> warnings;
  StatusOr<std::string> point = "point 1";
  std::function<void()> during_restore = [] {};
  int checks = 0;
  int restores = 0;

 private:
  static std::string SnapshotBytes() {
    const auto feed = [](mvcc::boltfile::Writer& writer) {
      EXPECT_OK(writer.StartBucket("key"));
      EXPECT_OK(writer.StartBucket("meta"));
      return writer.Finish().value();
    };
    mvcc::boltfile::Writer sizing;
    std::string bytes;
    mvcc::boltfile::Writer writer(feed(sizing), [&bytes](std::string_view chunk) {
      bytes += chunk;
      return absl::OkStatus();
    });
    feed(writer);
    Sha256 sum;
    sum.Update(bytes);
    return bytes + sum.Finish();
  }

  const std::unique_ptr<FaultEnv>* env_;
};

}  // namespace kvorum::join

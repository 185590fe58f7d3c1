#include "server/datadir/local_request.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <optional>

#include "tests/testing/temp_dir.h"

namespace kvorum::server {
namespace {

class LocalRequestTest : public testing::Test {
 protected:
  // The path is too long for a socket address.
  LocalRequestTest() { std::filesystem::create_directory(dir_); }
  void Listen() {
    listener_.emplace(dir_, [](const std::shared_ptr<LocalRequest>& request) {
      request->Say(request->command().name + " " + request->command().Text("flag"));
      request->Finish(request->Confirm("Sure?"));
    });
  }
  Status Send(const std::function<bool()>& answer, Duration timeout = std::chrono::minutes(1)) {
    const LocalTerminal terminal{.print = [this](const std::string& line) { printed_ += line; },
                                 .confirm = [&](const std::string&) { return answer(); }};
    return SendLocalRequest(dir_, {.name = "run", .flags = {{"flag", "a=b"}}}, terminal, timeout);
  }

  const TempDir root_;
  const std::string dir_ = root_.path() + "/" + std::string(120, 'd');
  std::optional<LocalRequestListener> listener_;
  std::string printed_;
};

TEST_F(LocalRequestTest, CarriesADialogueAndStoresNothing) {
  std::ofstream(dir_ + "/request.tmp") << "left behind";
  Listen();
  EXPECT_TRUE(Send([this] { return std::filesystem::is_empty(dir_); }).ok());
  EXPECT_EQ(printed_, "run a=b");
  EXPECT_THAT(Send([] { return false; }).ToString(), testing::HasSubstr("not confirmed"));
}

TEST_F(LocalRequestTest, IsWithdrawnWithoutAServer) {
  EXPECT_TRUE(absl::IsUnavailable(Send([] { return true; }, Duration::zero())));
  EXPECT_TRUE(std::filesystem::is_empty(dir_));
}

TEST_F(LocalRequestTest, AnOpenQuestionDoesNotDelayAShutdown) {
  Listen();
  const auto answer_late = [this] {
    listener_.reset();
    return true;
  };
  EXPECT_THAT(Send(answer_late).ToString(), testing::HasSubstr("not confirmed"));
}

}  // namespace
}  // namespace kvorum::server

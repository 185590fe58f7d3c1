#include "server/datadir/local_request.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <optional>
#include <thread>

#include "base/files/env.h"
#include "base/files/env_posix.h"
#include "base/threads/notification.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::server {
namespace {

using testing::HasSubstr;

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
  Status Send(
      const std::function<bool()>& answer, Duration timeout = std::chrono::minutes(1),
      const std::function<bool()>& interrupted = [] { return false; }) {
    const LocalTerminal terminal{.print = [this](const std::string& line) { printed_ += line; },
                                 .confirm = [&](const std::string&) { return answer(); },
                                 .interrupted = interrupted};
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

TEST_F(LocalRequestTest, ConfirmsNothingAtAServerThatCannotCancel) {
  sockaddr_un address = {.sun_family = AF_UNIX};
  (root_.path() + "/request.tmp").copy(address.sun_path, sizeof(address.sun_path) - 1);
  const OwnedFd server(socket(AF_UNIX, SOCK_SEQPACKET, 0));
  const auto ask = [&] {
    if (connect(server.get(), reinterpret_cast<sockaddr*>(&address), sizeof(address)) == 0) {
      EXPECT_EQ(send(server.get(), "Q?", 2, 0), 2);
    }
    return false;
  };
  const Status result =
      SendLocalRequest(root_.path(), {}, {.interrupted = ask}, std::chrono::minutes(1));
  EXPECT_THAT(result.ToString(), HasSubstr("Use its own kvorumutl"));
}

TEST_F(LocalRequestTest, IsWithdrawnWithoutAServer) {
  EXPECT_TRUE(absl::IsUnavailable(Send([] { return true; }, Duration::zero())));
  EXPECT_TRUE(std::filesystem::is_empty(dir_));
}

TEST_F(LocalRequestTest, NamesWhyNoServerHasConnected) {
  const auto error = [](const std::string& dir) {
    return SendLocalRequest(dir, {}, {}, Duration::zero()).ToString();
  };
  EXPECT_THAT(error(dir_ + "/data/member"), HasSubstr("/data does not exist"));
  EXPECT_THAT(error(dir_ + "/member"), HasSubstr("/member does not exist"));
  EXPECT_THAT(error(dir_), HasSubstr("no kvorum server is running"));
  const auto lock = PosixEnv().Open(dir_ + "/LOCK", OpenMode::kCreate).value();
  EXPECT_THAT(error(dir_), HasSubstr("no kvorum server is running"));
  ASSERT_TRUE(lock->TryLock().ok());
  EXPECT_THAT(error(dir_), HasSubstr("still starting"));
  EXPECT_THAT(error(dir_ + "/LOCK/member"), HasSubstr("Not a directory. Check --data-dir"));
}

TEST_F(LocalRequestTest, WaitsForTheDirectoryOfAStartingServer) {
  std::filesystem::remove(dir_);
  const auto start_server = [this] {
    if (std::filesystem::create_directory(dir_)) Listen();
    return false;
  };
  EXPECT_TRUE(Send([] { return true; }, std::chrono::minutes(1), start_server).ok());
}

// The server is busy while the tool reports the interruption.
TEST_F(LocalRequestTest, BothEndsAgreeOnWhetherAnInterruptionHasCancelled) {
  using State = LocalRequest::State;
  for (const bool commits_first : {false, true}) {
    std::atomic<bool> interrupted = false;
    Notification tool_returned;
    listener_.emplace(dir_, [&](const std::shared_ptr<LocalRequest>& request) {
      EXPECT_TRUE(request->Confirm("Sure?").ok());
      EXPECT_EQ(request->state(), State::kOpen);
      EXPECT_TRUE(!commits_first || request->Commit().ok());
      interrupted = true;
      tool_returned.Wait();
      EXPECT_EQ(request->state(), commits_first ? State::kCommitted : State::kCancelled);
      EXPECT_TRUE(commits_first || absl::IsCancelled(request->Commit()));
    });
    const Status result =
        Send([] { return true; }, std::chrono::minutes(1), [&] { return interrupted.load(); });
    tool_returned.Notify();
    listener_.reset();
    EXPECT_THAT(result.ToString(), HasSubstr(commits_first ? "NOT cancelled" : "is cancelled"));
    EXPECT_EQ(printed_.starts_with("The point of no return"), commits_first);
  }
}

TEST_F(LocalRequestTest, AStopCancelsOnlyTheRequestOfARunningHandler) {
  for (const bool handler_waits : {false, true}) {
    std::shared_ptr<LocalRequest> kept;
    Notification confirmed;
    listener_.emplace(dir_, [&](const std::shared_ptr<LocalRequest>& request) {
      EXPECT_TRUE(request->Confirm("Sure?").ok());
      kept = request;
      confirmed.Notify();
      if (!handler_waits) return;
      while (request->state() == LocalRequest::State::kOpen) std::this_thread::yield();
      EXPECT_THAT(request->Confirm("Again?").ToString(), HasSubstr("the server is stopping"));
      EXPECT_TRUE(absl::IsCancelled(request->Commit()));
    });
    std::thread server([&] {
      confirmed.Wait();
      listener_.reset();
      kept->Finish(handler_waits ? RequestCancelled() : kept->Commit());
    });
    EXPECT_EQ(Send([] { return true; }).ok(), !handler_waits);
    server.join();
  }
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

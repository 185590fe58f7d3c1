#include "features/audit/log_stream.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <csignal>
#include <string>
#include <thread>

#include "base/log/shared_stream.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::audit {
namespace {

constexpr Duration kNoStreamTimeout = std::chrono::hours(1);

std::string ReadUpTo(int fd, size_t bytes) {
  std::string text(bytes, '\0');
  for (size_t at = 0; at < bytes;) {
    const ssize_t count = read(fd, text.data() + at, bytes - at);
    if (count <= 0) return text.substr(0, at);
    at += static_cast<size_t>(count);
  }
  return text;
}

TEST(LogStreamTest, WritesToASocketAndFailsOnceItsReaderHasGone) {
  const auto handler = std::signal(SIGPIPE, SIG_IGN);
  int ends[2];
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
  LogStream stream(ends[1], kNoStreamTimeout);
  ASSERT_OK(stream.Append("a\nb\n"));
  EXPECT_EQ(ReadUpTo(ends[0], 4), "a\nb\n");
  close(ends[0]);
  EXPECT_FALSE(stream.Append("c\n").ok());
  close(ends[1]);
  std::signal(SIGPIPE, handler);
}

TEST(LogStreamTest, ABlockedReaderDelaysNeitherLaterBatchesNorTheDestructor) {
  int ends[2];
  ASSERT_EQ(pipe(ends), 0);
  const std::string full(static_cast<size_t>(fcntl(ends[1], F_GETPIPE_SZ)), '\n');
  ASSERT_EQ(write(ends[1], full.data(), full.size()), std::ssize(full));
  LogStream stream(ends[1], std::chrono::milliseconds(10));
  EXPECT_TRUE(absl::IsUnavailable(stream.Append("a\n")));
  EXPECT_TRUE(absl::IsUnavailable(stream.Append("b\n")));
  // The pipe stays open, because the thread of the stream remains blocked on it.
}

TEST(LogStreamTest, LongLinesStayWholeBesideTheServerLog) {
  constexpr size_t kLines = 20;
  const std::string audit_line = std::string(100'000, 'a') + "\n";
  const std::string server_line = std::string(100'000, 's') + "\n";
  int ends[2];
  ASSERT_EQ(pipe(ends), 0);
  std::fflush(stdout);
  const int saved = dup(STDOUT_FILENO);
  dup2(ends[1], STDOUT_FILENO);
  std::thread audit([&] {
    LogStream stream(STDOUT_FILENO, kNoStreamTimeout);
    for (size_t i = 0; i < kLines; ++i) stream.Append(audit_line).IgnoreError();
  });
  std::thread server([&] {
    for (size_t i = 0; i < kLines; ++i) log::WriteWholeLines(ends[1], server_line).IgnoreError();
  });
  size_t whole = 0;
  for (size_t i = 0; i < 2 * kLines; ++i) {
    const std::string line = ReadUpTo(ends[0], audit_line.size());
    whole += line == audit_line || line == server_line;
  }
  audit.join();
  server.join();
  dup2(saved, STDOUT_FILENO);
  for (const int fd : {saved, ends[0], ends[1]}) close(fd);
  EXPECT_EQ(whole, 2 * kLines);
}

}  // namespace
}  // namespace kvorum::audit

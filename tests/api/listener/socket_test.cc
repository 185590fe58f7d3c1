#include "api/listener/socket.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/eventfd.h>

#include <boost/asio/io_context.hpp>

#include "tests/testing/expect_ok.h"

namespace kvorum::api {
namespace {

// epoll rejects a descriptor that is already registered, which simulates reaching its limit.
TEST(SocketTest, FailedRegistrationClosesTheSocketAndReturnsAnError) {
  boost::asio::io_context io;
  boost::asio::posix::stream_descriptor first(io);
  boost::asio::posix::stream_descriptor second(io);
  const int fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
  ASSERT_OK(WatchSocket(fd, &first));
  EXPECT_CODE(kUnavailable, WatchSocket(fd, &second));
  EXPECT_EQ(fcntl(fd, F_GETFD), -1);
  EXPECT_FALSE(second.is_open());
}

}  // namespace
}  // namespace kvorum::api

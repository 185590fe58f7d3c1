#pragma once
// EdgeWatch lets an Asio context wake up whenever a file descriptor signals new input, with no
// system call other than Asio's own epoll_wait.
//
// Asio's epoll set is edge-triggered, but its public async_wait emulates a level with an epoll_ctl
// call for each wait, and so also requires the input to be read. This class uses Asio's reactor
// directly instead. It is the only code that depends on Asio's internals.
//
// Threads: use it on the context's thread, and destroy it while the context is not running.

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/descriptor.hpp>  // The reactor's own header cannot stand alone.

namespace kvorum::api {

class EdgeWatch {
 public:
  // A handler of `io` sets `*signaled` at the start and after each edge. All three arguments must
  // outlive this object, and `io` must not run again after its destruction.
  EdgeWatch(boost::asio::io_context& io, int fd, bool* signaled);
  EdgeWatch(const EdgeWatch&) = delete;
  ~EdgeWatch();

 private:
  class Wait;
  using Reactor = boost::asio::detail::reactor;

  void Start(Wait* wait);

  Reactor& reactor_;
  const int fd_;
  bool* const signaled_;
  Reactor::per_descriptor_data registration_ = nullptr;
};

}  // namespace kvorum::api

#include "api/async/edge_watch.h"

#include <cstring>

#include <boost/asio/detail/reactor_op.hpp>

#include "base/check.h"

namespace kvorum::api {

// An operation that reports the input as exhausted without reading it. The reactor then holds the
// next operation until a new edge, and remembers an edge that arrives in between.
class EdgeWatch::Wait final : public boost::asio::detail::reactor_op {
 public:
  explicit Wait(EdgeWatch* watch) : reactor_op({}, &Perform, &Complete), watch_(watch) {}

 private:
  static status Perform(reactor_op* /*self*/) { return done_and_exhausted; }
  // The context owns the operation, and passes a null `scheduler` to destroy it.
  static void Complete(void* scheduler, boost::asio::detail::operation* operation,
                       const boost::system::error_code& /*error*/, size_t /*bytes*/) {
    auto* const self = static_cast<Wait*>(operation);
    if (scheduler == nullptr) {
      delete self;
      return;
    }
    CHECK(!self->ec_) << self->ec_.message();
    *self->watch_->signaled_ = true;
    self->watch_->Start(self);
  }

  EdgeWatch* const watch_;
};

EdgeWatch::EdgeWatch(boost::asio::io_context& io, int fd, bool* signaled)
    : reactor_(boost::asio::use_service<Reactor>(io)), fd_(fd), signaled_(signaled) {
  reactor_.init_task();
  const int error = reactor_.register_descriptor(fd_, registration_);
  CHECK(error == 0) << strerror(error);
  Start(new Wait(this));
}

EdgeWatch::~EdgeWatch() {
  reactor_.deregister_descriptor(fd_, registration_, /*closing=*/false);
  reactor_.cleanup_descriptor_data(registration_);
}

void EdgeWatch::Start(Wait* wait) {
  reactor_.start_op(Reactor::read_op, fd_, registration_, wait, /*is_continuation=*/false,
                    /*allow_speculative=*/true);
}

}  // namespace kvorum::api

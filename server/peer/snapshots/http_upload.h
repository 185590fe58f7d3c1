#pragma once
// HttpUpload is the UploadChannel of the peer transport. Each request has its own connection, and
// its body is subject to the member's SendRate. If that connection cannot be established, the
// request goes to the recipient's next URL.
//
// Threads: Cancel may be called on any thread, and the rest only on the transfer's thread.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/threads/notification.h"
#include "net/http/io_loop.h"
#include "server/peer/link/peer_context.h"
#include "server/peer/link/url_picker.h"
#include "server/peer/snapshots/send_rate.h"
#include "server/peer/snapshots/upload_channel.h"

namespace kvorum::server::peer {

class HttpUpload final : public UploadChannel {
 public:
  // `context` and `rate` must outlive this object.
  HttpUpload(const PeerContext* context, SendRate* rate, MemberId to,
             std::shared_ptr<UrlPicker> picker)
      : context_(context), rate_(rate), to_(to), picker_(std::move(picker)) {}

  StatusOr<http::Reply> Get(std::string_view path) override;
  // Returns the error of CheckPostReply for status 403 and 412, by which the recipient refuses this
  // member as a peer.
  StatusOr<http::Reply> Post(std::string_view path, const std::string& envelope,
                             const Body& rest) override;
  // The next request uses the recipient's next URL.
  bool Pause(Duration duration) override;

  // Makes the current and all later requests fail with Cancelled.
  void Cancel();
  // Returns the URL of the latest request.
  const Url& url() const { return url_; }

 private:
  // Sends a GET if `body` is empty.
  StatusOr<http::Reply> Request(std::string_view path, const Body& body);
  StatusOr<std::shared_ptr<http::IoLoop>> NewLoop();

  const PeerContext* const context_;
  SendRate* const rate_;
  const MemberId to_;
  const std::shared_ptr<UrlPicker> picker_;
  Url url_ = picker_->Pick();
  Notification cancelled_;
  absl::Mutex mutex_;
  std::shared_ptr<http::IoLoop> loop_ ABSL_GUARDED_BY(mutex_);  // That of the latest request.
};

}  // namespace kvorum::server::peer

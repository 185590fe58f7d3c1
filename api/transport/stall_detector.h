#pragma once
// StallDetector counts for how many consecutive samples a client has made no progress.
//
// It counts samples and not time, so a pause of the server is not blamed on the client.

#include "api/transport/transfer_sample.h"

namespace kvorum::api {

class StallDetector {
 public:
  void Add(const TransferSample& sample) {
    const bool has_output = sample.unframed_bytes > 0 || sample.unacknowledged_bytes > 0;
    // On a slow link the socket's buffer drains for a long time before more HTTP/2 frames can be
    // added.
    const bool drained = sample.unacknowledged_bytes < last_.unacknowledged_bytes;
    // Under steady traffic the buffer never drains. If a response was waiting to be framed, other
    // traffic must not hide that it has stalled.
    const bool delivered =
        last_.unframed_bytes == 0 && sample.acknowledged_bytes > last_.acknowledged_bytes;
    const bool read = sample.framed_waiting_response || drained || delivered;
    const bool was_waiting = last_.unframed_bytes > 0 || last_.unacknowledged_bytes > 0;
    not_reading_ = has_output && was_waiting && !read ? not_reading_ + 1 : 0;
    const bool sent = sample.missing_request_bytes != last_.missing_request_bytes;
    not_sending_ = sample.missing_request_bytes > 0 && !sent ? not_sending_ + 1 : 0;
    last_ = sample;
  }

  // Returns the number of samples for which the client has read none of its waiting responses.
  int not_reading() const { return not_reading_; }
  // Returns the number of samples for which the client has not continued its incomplete requests.
  int not_sending() const { return not_sending_; }

 private:
  TransferSample last_;
  int not_reading_ = 0;
  int not_sending_ = 0;
};

}  // namespace kvorum::api

#include "net/http/body_reader.h"

#include <utility>

namespace kvorum::http {

class BodyReader::Reading : public std::enable_shared_from_this<Reading> {
 public:
  Reading(std::shared_ptr<size_t> held_bytes, std::shared_ptr<Exchange> exchange,
          size_t limit_bytes, std::function<void(StatusOr<std::string>)> done)
      : held_bytes_(std::move(held_bytes)),
        exchange_(std::move(exchange)),
        limit_bytes_(limit_bytes),
        done_(std::move(done)) {}
  ~Reading() { *held_bytes_ -= body_.size(); }

  void Next() {
    exchange_->ReadBody(
        [self = shared_from_this()](const BodyChunk& chunk) { self->OnChunk(chunk); });
  }

 private:
  void OnChunk(const BodyChunk& chunk) {
    if (chunk.state == BodyChunk::State::kBroken) {
      done_(absl::UnavailableError(chunk.error));
      return;
    }
    if (body_.size() + chunk.bytes.size() > limit_bytes_ ||
        *held_bytes_ + chunk.bytes.size() > kMaxHeldBodyBytes) {
      done_(absl::ResourceExhaustedError("request body too large"));
      return;
    }
    body_ += chunk.bytes;
    *held_bytes_ += chunk.bytes.size();
    if (chunk.state == BodyChunk::State::kMore) {
      Next();
    } else {
      *held_bytes_ -= body_.size();
      done_(std::exchange(body_, {}));
    }
  }

  const std::shared_ptr<size_t> held_bytes_;
  const std::shared_ptr<Exchange> exchange_;
  const size_t limit_bytes_;
  const std::function<void(StatusOr<std::string>)> done_;
  std::string body_;
};

void BodyReader::Read(std::shared_ptr<Exchange> exchange, size_t limit_bytes,
                      std::function<void(StatusOr<std::string>)> done) {
  std::make_shared<Reading>(held_bytes_, std::move(exchange), limit_bytes, std::move(done))->Next();
}

}  // namespace kvorum::http

#include "raft/read_only.h"

#include <algorithm>

namespace kvorum::raft {

bool ReadOnly::Add(Index index, Message message) {
  if (waiting_.size() >= kMaxWaiting) return false;
  waiting_.push_back({.message = std::move(message), .index = index, .number = TakeNumber()});
  return true;
}

SharedBytes ReadOnly::HeartbeatContext() const {
  if (position() == 0) return {};
  std::string bytes;
  AppendLittleEndian64(&bytes, position());
  return SharedBytes(std::move(bytes));
}

uint64_t ReadOnly::NumberIn(const SharedBytes& context) const {
  const uint64_t number = context.size() == 8 ? ReadLittleEndian64(context.view()) : 0;
  return number <= last_ ? number : 0;
}

void ReadOnly::ReceiveAck(MemberId from, uint64_t position) {
  // An echo of a number that was never sent confirms nothing.
  if (position > last_) return;
  uint64_t& acked = acks_[from];
  acked = std::max(acked, position);
}

std::vector<ReadOnly::Request> ReadOnly::Advance(const quorum::JointConfig& voters,
                                                 absl::FunctionRef<bool(const Request&)> ready) {
  const uint64_t confirmed = voters.CommittedIndex([&](MemberId id) -> std::optional<uint64_t> {
    const auto it = acks_.find(id);
    if (it == acks_.end()) return std::nullopt;
    return it->second;
  });
  confirmed_ = std::clamp(confirmed, confirmed_, last_);  // An empty voter set confirms any number.
  std::vector<Request> released;
  while (!waiting_.empty() && waiting_.front().number <= confirmed_ && ready(waiting_.front())) {
    released.push_back(std::move(waiting_.front()));
    waiting_.pop_front();
  }
  return released;
}

}  // namespace kvorum::raft

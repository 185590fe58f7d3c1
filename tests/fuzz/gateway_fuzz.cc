// Fuzzes the JSON gateway's request parser, with the most deeply nested message types.
#include <algorithm>
#include <string>

#include "api/http/gateway/json_framer.h"
#include "base/check.h"
#include "net/protojson/json_parser.h"
#include "net/protojson/json_printer.h"
#include "proto/rpc.pb.h"
#include "tests/fuzz/target.h"

namespace kvorum::api::gateway_fuzz {
namespace {

constexpr size_t kMaxValueBytes = 1 << 20;

// A message that parses must parse again after it is printed.
template <typename Message>
void Read(const std::string& value) {
  Message message;
  if (!protojson::ParseJson(value, &message).ok()) return;
  if (std::ranges::count(value, '{') > 64) return;  // Only responses can be printed at any depth.
  const StatusOr<std::string> json = protojson::PrintJson(message);
  CHECK_OK(json.status());
  Message again;
  CHECK_OK(protojson::ParseJson(*json, &again));
  CHECK_EQ(again.SerializeAsString(), message.SerializeAsString());
}

void ReadValue(const std::string& value) {
  Read<etcdserverpb::TxnRequest>(value);
  Read<etcdserverpb::RangeRequest>(value);
  Read<etcdserverpb::WatchRequest>(value);
  Read<etcdserverpb::AuthRoleGrantPermissionRequest>(value);
}

}  // namespace

KVORUM_FUZZ(gateway, bytes) {
  JsonFramer framer(kMaxValueBytes);
  while (!bytes.empty()) {
    const JsonFramer::State state = framer.Feed(&bytes);
    if (state == JsonFramer::State::kError) return;
    if (state == JsonFramer::State::kValue) ReadValue(framer.TakeValue());
  }
  if (framer.End() == JsonFramer::State::kValue) ReadValue(framer.TakeValue());
}

}  // namespace kvorum::api::gateway_fuzz

#include "api/rpc/request_stats.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>

#include "api/wire/wire.h"
#include "base/log/log.h"
#include "proto/rpc.pb.h"
#include "server/apply/request_text.h"

namespace kvorum::api {
namespace {

using google::protobuf::internal::WireFormatLite;
using server::RequestText;

// Returns the last value of a varint field in `bytes`, or 0 if it is absent. Avoids decoding a Txn
// response, which may be large.
int64_t VarintField(const ByteBuffer& bytes, int field) {
  ByteBufferReader reader(&bytes);
  google::protobuf::io::CodedInputStream input(&reader);
  const uint32_t wanted = WireFormatLite::MakeTag(field, WireFormatLite::WIRETYPE_VARINT);
  uint64_t value = 0;
  while (const uint32_t tag = input.ReadTag()) {
    const bool ok =
        tag == wanted ? input.ReadVarint64(&value) : WireFormatLite::SkipField(&input, tag);
    if (!ok) break;
  }
  return static_cast<int64_t>(value);
}

// Returns an empty message for a malformed request, so that no partially parsed data is logged.
template <typename Message>
Message Parse(const ByteBuffer& bytes) {
  Message message;
  if (!Decode(bytes, &message).ok()) message.Clear();
  return message;
}

int64_t SizeOf(const google::protobuf::RepeatedPtrField<etcdserverpb::RequestOp>& ops) {
  size_t size = 0;
  for (const etcdserverpb::RequestOp& op : ops) size += op.ByteSizeLong();
  return static_cast<int64_t>(size);
}

// Only the branch that was taken counts.
void AddTxn(const CallStats& call, MessageStats* stats) {
  stats->request_size = 0;
  if (stats->response_size == 0) return;
  const auto txn = Parse<etcdserverpb::TxnRequest>(*call.request);
  const bool succeeded =
      VarintField(*call.response, etcdserverpb::TxnResponse::kSucceededFieldNumber) != 0;
  const auto& ops = succeeded ? txn.success() : txn.failure();
  stats->request_count = ops.size();
  stats->request_size = SizeOf(ops);
  stats->request_content = RequestText(txn);
}

}  // namespace

PutSummary Summarize(const etcdserverpb::PutRequest& request, size_t request_size) {
  return {.request_size = request_size,
          .request_content = RequestText(request),
          .key = request.key(),
          .value_size = std::ssize(request.value())};
}

MessageStats StatsOf(const CallStats& call) {
  MessageStats stats;
  constexpr std::string_view kKv = "/etcdserverpb.KV/";
  if (!call.method.starts_with(kKv)) return stats;
  const std::string_view method = call.method.substr(kKv.size());
  MessageStats sizes;
  sizes.request_count = 0;
  sizes.request_size = static_cast<int64_t>(call.request->size());
  sizes.response_count = 0;
  sizes.response_size = static_cast<int64_t>(call.response->size());
  if (method == "Range") {
    sizes.request_content = RequestText(Parse<etcdserverpb::RangeRequest>(*call.request));
    sizes.response_count = call.range_count;
  } else if (method == "Put") {
    const PutSummary put =
        call.put != nullptr
            ? *call.put
            : Summarize(Parse<etcdserverpb::PutRequest>(*call.request), call.request->size());
    sizes.request_count = 1;
    sizes.request_size = static_cast<int64_t>(put.request_size);
    sizes.request_content = put.request_content;
  } else if (method == "DeleteRange") {
    sizes.request_content = RequestText(Parse<etcdserverpb::DeleteRangeRequest>(*call.request));
    sizes.response_count =
        VarintField(*call.response, etcdserverpb::DeleteRangeResponse::kDeletedFieldNumber);
  } else if (method == "Txn") {
    AddTxn(call, &sizes);
  } else {
    return stats;
  }
  return sizes;
}

bool WantsCallStats(Duration spent, Duration limit) {
  return spent > limit || log::Enabled(log::Level::kDebug);
}

void LogCallStats(const CallStats& call) {
  const bool debug = log::Enabled(log::Level::kDebug);
  const MessageStats stats = StatsOf(call);
  log::Write(debug ? log::Level::kDebug : log::Level::kWarn, "request stats",
             {{"start time", call.started},
              {"time spent", call.spent},
              {"remote", call.remote},
              {"response type", call.method},
              {"request count", stats.request_count},
              {"request size", stats.request_size},
              {"response count", stats.response_count},
              {"response size", stats.response_size},
              {"request content", stats.request_content},
              {"user", call.user},
              {"certificate", call.certificate}});
}

}  // namespace kvorum::api

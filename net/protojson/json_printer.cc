#include "net/protojson/json_printer.h"

#include <google/protobuf/util/json_util.h>

#include <algorithm>

#include "proto/rpc.pb.h"

namespace kvorum::protojson {
namespace {

StatusOr<std::string> PrintWithLibrary(const google::protobuf::Message& message) {
  google::protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  std::string json;
  const auto status = google::protobuf::util::MessageToJsonString(message, &json, options);
  if (!status.ok()) return absl::InternalError(status.ToString());
  return json;
}

// The library has a fixed limit of 64 nested messages, and each nested txn adds two.
bool LibraryCanPrint(const etcdserverpb::TxnResponse& txn, int levels = 28) {
  return std::ranges::all_of(txn.responses(), [levels](const etcdserverpb::ResponseOp& op) {
    return !op.has_response_txn() || (levels > 0 && LibraryCanPrint(op.response_txn(), levels - 1));
  });
}

// Appends the outer levels of `txn` itself, until the library can print the rest.
Status AppendTxn(const etcdserverpb::TxnResponse& txn, std::string* out) {
  if (LibraryCanPrint(txn)) {
    ASSIGN_OR_RETURN(const std::string json, PrintWithLibrary(txn));
    *out += json;
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const std::string header, PrintWithLibrary(txn.header()));
  *out += txn.has_header() ? R"({"header":)" + header + ',' : "{";
  *out += txn.succeeded() ? R"("succeeded":true,"responses":[)" : R"("responses":[)";
  for (const etcdserverpb::ResponseOp& op : txn.responses()) {
    if (op.has_response_txn()) {
      *out += R"({"response_txn":)";
      RETURN_IF_ERROR(AppendTxn(op.response_txn(), out));
      *out += "},";
    } else {
      ASSIGN_OR_RETURN(const std::string json, PrintWithLibrary(op));
      *out += json + ',';
    }
  }
  out->pop_back();
  *out += "]}";
  return absl::OkStatus();
}

}  // namespace

StatusOr<std::string> PrintJson(const google::protobuf::Message& message) {
  const auto* const txn = dynamic_cast<const etcdserverpb::TxnResponse*>(&message);
  if (txn == nullptr || LibraryCanPrint(*txn)) return PrintWithLibrary(message);
  std::string json;
  RETURN_IF_ERROR(AppendTxn(*txn, &json));
  return json;
}

}  // namespace kvorum::protojson

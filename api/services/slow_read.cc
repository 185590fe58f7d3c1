#include "api/services/slow_read.h"

#include <string>

#include "base/strings.h"
#include "server/apply/slow_apply.h"

namespace kvorum::api {
namespace {

using server::Error;

std::string RowsOf(const etcdserverpb::TxnResponse& response) {
  std::string text;
  for (const etcdserverpb::ResponseOp& op : response.responses()) {
    if (!op.has_response_range()) continue;
    StrAppend(&text, text.empty() ? "" : " ",
              "range_response_count:", op.response_range().kvs_size());
  }
  return text;
}

// etcd logs store errors without the "etcdserver: " prefix.
std::string LogText(const grpc::Status& status) {
  constexpr std::string_view kServer = "etcdserver: ";
  constexpr std::string_view kStore = "mvcc: ";
  const std::string text = status.error_message();
  const bool of_store = text.starts_with(kServer) &&
                        std::string_view(text).substr(kServer.size()).starts_with(kStore);
  return of_store ? text.substr(kServer.size()) : text;
}

}  // namespace

void WarnIfSlowRange(const CallContext& context, const etcdserverpb::RangeRequest& request,
                     const Reply& reply, const Interceptors& interceptors, const ReadTime& time) {
  if (time.took <= time.limit) return;
  std::string response;
  if (reply.status.ok()) {
    etcdserverpb::ResponseHeader header;
    interceptors.FillHeaderWithoutRevision(&header);
    response = StrCat("range_response_count:", reply.rows,
                      " size:", reply.bytes.size() - header.ByteSizeLong());
  }
  server::WarnOfSlowRead(request, {.kind = "read-only range",
                                   .response = response,
                                   .error = LogText(reply.status),
                                   .took = time.took,
                                   .expected = time.limit,
                                   .user = context.user,
                                   .certificate = context.certificate_name()});
}

void WarnIfSlowTxn(const CallContext& context, const etcdserverpb::TxnRequest& request, Error error,
                   const etcdserverpb::TxnResponse& response, const ReadTime& time) {
  if (time.took <= time.limit) return;
  std::string text;
  if (error == Error::kOk) {
    text = StrCat("responses:<", RowsOf(response), "> size:", response.ByteSizeLong());
  }
  server::WarnOfSlowRead(request, {.kind = "read-only txn",
                                   .response = text,
                                   .error = LogText(ToStatus(error)),
                                   .took = time.took,
                                   .expected = time.limit,
                                   .user = context.user,
                                   .certificate = context.certificate_name()});
}

}  // namespace kvorum::api

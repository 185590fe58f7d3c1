#include "server/apply/slow_apply.h"

#include <absl/strings/str_cat.h>

#include <string>
#include <string_view>
#include <type_traits>
#include <variant>

#include "base/log/log.h"
#include "proto/raft.pb.h"
#include "server/apply/request_text.h"
#include "server/caller.h"
#include "server/error_text.h"
#include "server/lenient_protobuf.h"
#include "server/metrics.h"

namespace kvorum::server {
namespace {

template <typename Message>
Message Parse(const LogEntry& entry) {
  Message message;
  ParseLeniently(entry.data.view(), &message);
  return message;
}

std::string TextOf(const ApplyResponse& response) {
  return std::visit(
      [](const auto& message) -> std::string {
        if constexpr (std::is_same_v<std::decay_t<decltype(message)>, std::monostate>) {
          return "";
        } else {
          return absl::StrCat("size:", message.ByteSizeLong());
        }
      },
      response);
}

struct Line {
  std::string_view prefix;
  std::string_view request;
  std::string_view response;
  std::string_view error;
  Duration took{};
  Duration expected{};
  std::string_view user;
  std::string_view certificate;
};

void Warn(const Line& line) {
  constexpr char kMessage[] = "apply request took too long";
  slow_apply_total.Add();
  if (line.error.empty()) {
    LOG_WARN(kMessage, {"took", line.took}, {"expected-duration", line.expected},
             {"prefix", line.prefix}, {"request", line.request}, {"response", line.response},
             {"user", line.user}, {"certificate", line.certificate});
  } else {
    LOG_WARN(kMessage, {"took", line.took}, {"expected-duration", line.expected},
             {"prefix", line.prefix}, {"request", line.request}, {"response", line.response},
             {"error", line.error}, {"user", line.user}, {"certificate", line.certificate});
  }
}

}  // namespace

void WarnOfSlowApply(const LogEntry& entry, const WaitList::Result* result, Duration took,
                     Duration expected, const Caller* caller) {
  const bool is_normal = entry.type == EntryType::kNormal;
  using Request = etcdserverpb::InternalRaftRequest;
  const Request request = is_normal ? Parse<Request>(entry) : Request();
  const bool failed = result != nullptr && result->error != Error::kOk;
  const bool responded = result != nullptr && !failed;
  Warn({.prefix = "",
        .request = is_normal ? EntryText(request) : RequestText(Parse<raftpb::ConfChange>(entry)),
        .response = responded ? TextOf(result->response) : "",
        .error = failed ? TextOf(result->error) : "",
        .took = took,
        .expected = expected,
        .user = request.header().username(),
        .certificate = caller == nullptr ? std::string_view() : caller->certificate_name});
}

void WarnOfSlowRead(const google::protobuf::Message& request, const SlowRead& read) {
  Warn({.prefix = absl::StrCat(std::string(read.kind), " "),
        .request = RequestText(request),
        .response = read.response,
        .error = read.error,
        .took = read.took,
        .expected = read.expected,
        .user = read.user,
        .certificate = read.certificate});
}

}  // namespace kvorum::server

#include "tests/sim/check/history.h"

#include <google/protobuf/message.h>

#include <utility>

#include "base/check.h"
#include "base/strings.h"
#include "tests/testing/proto_text.h"

namespace kvorum::sim {
namespace {

std::shared_ptr<const google::protobuf::Message> Clone(const google::protobuf::Message& message) {
  std::shared_ptr<google::protobuf::Message> copy(message.New());
  copy->CopyFrom(message);
  return copy;
}

}  // namespace

OperationId History::Begin(Caller caller, const google::protobuf::Message& request) {
  Operation& operation = operations_.emplace_back();
  operation.id = operations_.size() - 1;
  operation.caller = std::move(caller);
  operation.begin = Now();
  operation.request = Clone(request);
  return operation.id;
}

void History::Receive(OperationId id, const google::protobuf::Message& message) {
  operations_.at(id).stream.push_back({.at = Now(), .message = Clone(message)});
}

void History::Succeed(OperationId id, const google::protobuf::Message& response) {
  Operation& operation = operations_.at(id);
  CHECK(!operation.ended()) << Describe(operation);
  operation.end = Now();
  operation.response = Clone(response);
}

void History::Fail(OperationId id, Status status) {
  Operation& operation = operations_.at(id);
  CHECK(!operation.ended()) << Describe(operation);
  operation.end = Now();
  operation.status = std::move(status);
}

std::string Describe(const Moment& moment) {
  if (moment == kNever) return "never";
  const auto micros =
      std::chrono::duration_cast<std::chrono::microseconds>(moment.time.time_since_epoch()).count();
  return StrCat(micros / 1'000'000, ".", absl::Dec(micros % 1'000'000, absl::kZeroPad6), "s");
}

std::string Describe(const google::protobuf::Message& message) {
  constexpr size_t kMaxBytes = 1500;
  std::string fields = ProtoText(message);
  if (fields.size() > kMaxBytes) fields.replace(kMaxBytes, std::string::npos, "...");
  return StrCat(message.GetDescriptor()->name(), " {", fields, "}");
}

std::string Describe(const Operation& operation) {
  const Caller& caller = operation.caller;
  std::string text = StrCat("operation ", operation.id, " of client ", caller.client,
                            caller.user.empty() ? "" : " as ", caller.user, " on member ",
                            HexId(caller.member), " from ", Describe(operation.begin), " to ",
                            Describe(operation.end), ": ", Describe(*operation.request));
  if (!operation.ended()) return text;
  return StrCat(
      text, " -> ",
      operation.succeeded() ? Describe(*operation.response) : operation.status.ToString());
}

}  // namespace kvorum::sim

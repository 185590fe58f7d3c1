#include "cmd/kvorum/flags/removed_flags.h"

#include "base/go/go_value.h"
#include "base/strings.h"

namespace kvorum::flags {
namespace {

constexpr std::string_view kNoV2Api = "the v2 API was removed in etcd 3.6; clients must use v3";
constexpr std::string_view kNoV2Proxy = "the v2 proxy was removed in etcd 3.6";
constexpr std::string_view kNoV2Discovery =
    "v2 discovery was removed in etcd 3.7; use --initial-cluster or --discovery-endpoints";
constexpr std::string_view kUseLogLevel = "it was removed in etcd 3.5; use --log-level";

constexpr RemovedFlag kRemovedFlags[] = {
    {.name = "debug", .is_bool = true, .reason = kUseLogLevel},
    {.name = "discovery", .reason = kNoV2Discovery, .off = ""},
    {.name = "discovery-proxy", .reason = kNoV2Discovery},
    {.name = "enable-v2", .is_bool = true, .reason = kNoV2Api, .off = "false"},
    {.name = "experimental-backend-bbolt-freelist-type", .reason = "kvorum does not use bbolt"},
    {.name = "experimental-enable-v2v3", .reason = kNoV2Api, .off = ""},
    {.name = "log-output", .reason = "it was removed in etcd 3.5; use --log-outputs"},
    {.name = "log-package-levels", .reason = kUseLogLevel},
    {.name = "next-cluster-version-compatible",
     .is_bool = true,
     .reason = "it applies only to etcd 3.4"},
    {.name = "proxy", .reason = kNoV2Proxy, .off = "off"},
    {.name = "proxy-dial-timeout", .reason = kNoV2Proxy},
    {.name = "proxy-failure-wait", .reason = kNoV2Proxy},
    {.name = "proxy-read-timeout", .reason = kNoV2Proxy},
    {.name = "proxy-refresh-interval", .reason = kNoV2Proxy},
    {.name = "proxy-write-timeout", .reason = kNoV2Proxy},
};

}  // namespace

std::span<const RemovedFlag> RemovedFlags() { return kRemovedFlags; }

Status CheckRemovedFlag(const RemovedFlag& flag, std::string_view value) {
  if (flag.is_bool) {
    ASSIGN_OR_RETURN(const bool on, ParseGoBool(value));
    value = on ? "true" : "false";
  }
  if (!flag.off || value == *flag.off) return absl::OkStatus();
  return absl::UnimplementedError(
      StrCat("--", flag.name, "=", value, " is not supported: ", flag.reason));
}

LogLine IgnoredSettingWarning(const RemovedFlag& flag, std::string_view setting) {
  return {log::Level::kWarn, StrCat(setting, " is ignored: ", flag.reason), {}};
}

}  // namespace kvorum::flags

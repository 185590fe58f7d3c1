#include "cmd/kvorum/flags/feature_gates.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>

#include <map>
#include <vector>

#include "base/go/go_value.h"

namespace kvorum::flags {
namespace {

using Stage = FeatureGate::Stage;
using server::Config;

constexpr std::string_view kAllAlpha = "AllAlpha";
constexpr std::string_view kAllBeta = "AllBeta";
// A gate of etcd 3.8, which is accepted and ignored, because kvorum's defragmentation never blocks.
// It is not in kGates, so that the help and the metrics remain those of 3.7.
constexpr std::string_view kNonBlockingDefrag = "NonBlockingDefrag";

// kvorum implements every gate, except those that control something that it does not have.
constexpr FeatureGate kGates[] = {
    {kAllAlpha, Stage::kAll},
    {kAllBeta, Stage::kAll},
    {"CompactHashCheck", Stage::kAlpha, &Config::compact_hash_check,
     "experimental-compact-hash-check-enabled"},
    {"FastLeaseKeepAlive", Stage::kBeta, &Config::fast_lease_keep_alive},
    {"InitialCorruptCheck", Stage::kAlpha, &Config::initial_corrupt_check,
     "experimental-initial-corrupt-check"},
    {"LeaseCheckpoint", Stage::kAlpha, &Config::lease_checkpoint,
     "experimental-enable-lease-checkpoint"},
    {"LeaseCheckpointPersist", Stage::kAlpha, &Config::lease_checkpoint_persist,
     "experimental-enable-lease-checkpoint-persist"},
    {"PriorityRequest", Stage::kAlpha, &Config::priority_request},
    // Affects connections to peers, so it has no effect in a single-member cluster.
    {"SetMemberLocalAddr", Stage::kAlpha, &Config::set_member_local_addr},
    {"StopGRPCServiceOnDefrag", Stage::kAlpha, &Config::stop_grpc_service_on_defrag,
     "experimental-stop-grpc-service-on-defrag"},
    // Applies only to etcd's bbolt backend.
    {"TxnModeWriteWithSharedBuffer", Stage::kBeta, nullptr,
     "experimental-txn-mode-write-with-shared-buffer"},
};

using GateStates = std::map<std::string, bool, std::less<>>;

const FeatureGate* FindGate(std::string_view name) {
  for (const FeatureGate& gate : kGates) {
    if (gate.name == name) return &gate;
  }
  return nullptr;
}

Status Apply(std::string_view setting, GateStates* settings) {
  const size_t equals = setting.find('=');
  const std::string name(absl::StripAsciiWhitespace(std::string(setting.substr(0, equals))));
  if (equals == std::string_view::npos) {
    return absl::InvalidArgumentError("missing bool value for " + name);
  }
  const std::string value(absl::StripAsciiWhitespace(std::string(setting.substr(equals + 1))));
  const StatusOr<bool> on = ParseGoBool(value);
  if (!on.ok()) {
    return absl::InvalidArgumentError("invalid value of " + name + "=" + value +
                                      ", err: strconv.ParseBool: parsing " + GoQuote(value) +
                                      ": invalid syntax");
  }
  (*settings)[name] = *on;
  return absl::OkStatus();
}

// Parses one flag value without checking that the gates exist.
StatusOr<GateStates> Parse(std::string_view text) {
  GateStates settings;
  for (const std::string& setting :
       std::vector<std::string>(absl::StrSplit(std::string(text), ',', absl::SkipEmpty()))) {
    RETURN_IF_ERROR(Apply(setting, &settings));
  }
  return settings;
}

// Implements AllAlpha and AllBeta: sets the gates of `stage` that no flag has set so far.
void SetTheRest(Stage stage, bool on, GateStates* settings) {
  for (const FeatureGate& gate : kGates) {
    if (gate.stage == stage) settings->emplace(gate.name, on);
  }
}

bool Enabled(const GateStates& settings, const FeatureGate& gate) {
  const auto it = settings.find(gate.name);
  return it != settings.end() ? it->second : gate.stage == Stage::kBeta;
}

std::string Text(const GateStates& settings) {
  std::string text;
  for (const auto& [name, on] : settings) {
    text += (text.empty() ? "" : ",") + name + (on ? "=true" : "=false");
  }
  return text;
}

GateStates ParseCanonical(std::string_view gates) { return Parse(gates).value_or(GateStates()); }

}  // namespace

std::span<const FeatureGate> AllFeatureGates() { return kGates; }

StatusOr<std::string> MergeFeatureGates(std::string_view before, std::string_view text) {
  ASSIGN_OR_RETURN(const GateStates given, Parse(text));
  GateStates settings = ParseCanonical(before);
  for (const auto& [name, on] : given) {
    if (name == kNonBlockingDefrag) continue;
    if (FindGate(name) == nullptr) {
      return absl::InvalidArgumentError("unrecognized feature gate: " + name);
    }
    settings[name] = on;
  }
  if (const auto all = given.find(kAllAlpha); all != given.end()) {
    SetTheRest(Stage::kAlpha, all->second, &settings);
  }
  if (const auto all = given.find(kAllBeta); all != given.end()) {
    SetTheRest(Stage::kBeta, all->second, &settings);
  }
  return Text(settings);
}

bool FeatureEnabled(std::string_view gates, std::string_view name) {
  const FeatureGate* gate = FindGate(name);
  return gate != nullptr && Enabled(ParseCanonical(gates), *gate);
}

void SetFeatureGates(std::string_view gates, Config* config) {
  const GateStates settings = ParseCanonical(gates);
  config->features.clear();
  for (const FeatureGate& gate : kGates) {
    const bool beta = gate.stage == Stage::kBeta || gate.name == kAllBeta;
    if (gate.field != nullptr) config->*gate.field = Enabled(settings, gate);
    config->features.push_back({.name = std::string(gate.name),
                                .stage = beta ? "BETA" : "ALPHA",
                                .enabled = Enabled(settings, gate)});
  }
  // Only etcd's fixed address requires the gate. Without a setting, the member selects an address
  // for each connection (net/http/client/source_addresses.h).
  if (!settings.contains("SetMemberLocalAddr")) config->set_member_local_addr = true;
}

}  // namespace kvorum::flags

#pragma once
// The table of all etcd 3.7 flags and kvorum's own. One row gives a flag's name, field, help text
// and key in the configuration file, and the field's initializer is the flag's default. The command
// line, the environment, the file and --help all use this table, so they cannot disagree.
//
// Follows etcd server/embed/config.go and server/etcdmain/config.go.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cmd/kvorum/flags/field.h"
#include "cmd/kvorum/flags/flags.h"

namespace kvorum::flags {

// The fields of all flags.
struct Settings : ProcessOptions {
  server::Config config;

  // These values have another type or range than their fields in `config` or in a feature's
  // options. Resolve (make_config.h) converts them.
  uint64_t heartbeat_interval_ms = config.heartbeat_interval_ms;
  uint64_t election_timeout_ms = config.election_timeout_ms;
  Duration raft_read_timeout = config.raft_timeout;
  Duration raft_write_timeout = config.raft_timeout;
  uint64_t bcrypt_cost = config.bcrypt_cost;
  uint64_t auth_token_ttl_seconds = config.auth_token_ttl / std::chrono::seconds(1);
  int64_t compaction_batch_limit = static_cast<int64_t>(config.compaction_batch_limit);
  uint64_t bootstrap_defrag_megabytes = config.bootstrap_defrag_threshold_bytes >> 20;
  int64_t tracing_sampling_rate = config.tracing.sampled_per_million;
  std::string feature_gates;
  std::string metrics = "basic";
  std::string tls_min_version = "TLS1.2";
  std::string tls_max_version;
  bool peer_skip_client_san_verification = false;
  std::string prefix_quota;
  std::string prefix_quota_each;
  std::string backup_retired_keys;
  std::string backup_bootstrap = "refuse";

  // Only the parser reads these values.
  std::string config_file;
  bool version = false;
  std::string log_format = "json";
  bool log_rotation = false;
  std::string log_rotation_json =
      R"({"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false})";

  // These flags have no effect in kvorum.
  std::string bbolt_freelist_type = "map";
  Duration backend_batch_interval = Duration::zero();
  int64_t backend_batch_limit = 0;
  bool socket_reuse_address = false;
  std::string discovery_fallback = "exit";
  std::string v2_deprecation = "write-only";
};

const Settings& Defaults();

struct ConfigKey {
  std::string_view section;  // For example "discovery-config.client". Empty at the top level.
  std::string_view name;     // Empty if the key has the flag's name.
};

// The part of a value that is masked in the server log.
enum class Secret { kNone, kAll, kAfterColon, kUrlCredentials };

// The optional columns of the table.
struct FlagTraits {
  std::optional<ConfigKey> key = ConfigKey();  // nullopt if the configuration file has no such key.
  // etcd's default, if the field's initializer differs from it. Both must have the same effect.
  std::string_view etcd_default;
  // The value that counts as an omitted key in the configuration file.
  std::optional<std::string_view> unset_in_file;
  bool was_experimental = false;  // etcd 3.6 also has the flag as --experimental-NAME.
  bool warn_if_changed = false;   // The flag has an effect only in etcd.
  bool protects = false;          // A mistake that disables the flag is a health finding.
  bool image_default = false;     // An image may change the default; see ReadImageDefaults.
  bool multiline = false;         // The value's parser skips line breaks.
  bool names_directory = false;   // The value can be a part of the path of the member's data.
  Secret secret = Secret::kNone;
};

struct FlagDefinition {
  std::string_view section;  // The section of --help. Empty for a hidden flag.
  std::string_view name;     // Empty for a setting that only the configuration file has.
  Field field;
  std::string_view help;
  FlagTraits traits;

  // Returns true for a flag that etcd lacks.
  bool IsOwn() const { return help.starts_with("kvorum only"); }
};

// Returns the flags in the order of --help. Their fields point into `settings`.
std::vector<FlagDefinition> FlagTable(Settings& settings);

}  // namespace kvorum::flags

#include "cmd/kvorum/flags/config_settings.h"

#include <absl/strings/match.h>

#include <utility>

#include "base/strings.h"
#include "cmd/kvorum/flags/config_keys.h"

namespace kvorum::flags {
namespace {

using Json = nlohmann::json;

std::string KeyPath(std::string_view section, std::string_view name) {
  return StrCat(section, section.empty() ? "" : ".", name);
}

const ConfigKey* FindKey(std::string_view section, std::string_view name) {
  for (const ConfigKey& key : AllConfigKeys()) {
    if (key.section == section && absl::EqualsIgnoreCase(ToAbsl(key.name), ToAbsl(name))) {
      return &key;
    }
  }
  return nullptr;
}

// Finds a key with an etcd 3.6 name. A setting that exists only as a flag has no old key either.
const FlagDefinition* FindOldKey(std::string_view name) {
  for (const FlagDefinition& flag : OldFlags()) {
    if (!absl::EqualsIgnoreCase(ToAbsl(flag.name), ToAbsl(name))) continue;
    const bool is_key = flag.kind == Kind::kFeature || FindKey("", flag.choices) != nullptr;
    return is_key ? &flag : nullptr;
  }
  return nullptr;
}

// One key of the file with its value in both trees of the Yaml.
struct ConfigEntry {
  std::string path;
  const Json& value;
  const Json& as_written;

  Status Named(const Status& error) const {
    return WithContext(error, StrCat("invalid value for key ", path));
  }
  StatusOr<ConfigValue> As(KeyType type) const {
    StatusOr<ConfigValue> converted = ConvertConfigValue(type, value, as_written);
    if (!converted.ok()) return Named(converted.status());
    return converted;
  }
};

class ConfigDecoder {
 public:
  explicit ConfigDecoder(ConfigSettings* settings) : settings_(*settings) {}

  // `section` is the path of `object`, which is empty at the top level.
  Status Decode(const Json& object, const Json& as_written, const std::string& section) {
    for (const auto& [name, value] : object.items()) {
      const ConfigKey* key = FindKey(section, name);
      const FlagDefinition* old = section.empty() ? FindOldKey(name) : nullptr;
      if (key == nullptr && old == nullptr) {
        settings_.unknown_keys.push_back(KeyPath(section, name));
        if (section.empty()) NoteRemovedFeature(name, value, as_written);
      } else if (!value.is_null()) {
        const ConfigEntry entry = {KeyPath(section, name), value, as_written.at(name)};
        RETURN_IF_ERROR(old != nullptr ? DecodeOldKey(entry, *old) : DecodeKey(entry, *key));
      }
    }
    return absl::OkStatus();
  }

 private:
  void NoteRemovedFeature(const std::string& name, const Json& value, const Json& file_as_written) {
    if (value.is_null() || value.is_structured()) return;
    for (const RemovedFlag& flag : RemovedFlags()) {
      if (!absl::EqualsIgnoreCase(ToAbsl(flag.name), name)) continue;
      const std::string text = flag.is_bool && value.is_boolean()
                                   ? value.dump()
                                   : file_as_written.at(name).get<std::string>();
      if (!CheckRemovedFlag(flag, text).ok()) settings_.removed_features.push_back(&flag);
    }
  }

  Status DecodeOldKey(const ConfigEntry& entry, const FlagDefinition& old) {
    const bool is_feature = old.kind == Kind::kFeature;
    ASSIGN_OR_RETURN(const ConfigValue value,
                     entry.As(is_feature ? KeyType::kBoolean : FindKey("", old.choices)->type));
    settings_.by_old_flag.emplace_back(&old, std::get<std::string>(value));
    return absl::OkStatus();
  }

  Status DecodeKey(const ConfigEntry& entry, const ConfigKey& key) {
    if (key.type != KeyType::kSection) {
      ASSIGN_OR_RETURN(ConfigValue value, entry.As(key.type));
      settings_.by_flag[key.flag.empty() ? key.name : key.flag] = std::move(value);
      return absl::OkStatus();
    }
    if (!entry.value.is_object()) {
      return entry.Named(ConfigTypeError(key.type, entry.value, entry.as_written));
    }
    return Decode(entry.value, entry.as_written, KeyPath(key.section, key.name));
  }

  ConfigSettings& settings_;
};

}  // namespace

StatusOr<ConfigSettings> DecodeConfig(const Yaml& file) {
  ConfigSettings settings;
  if (file.json.is_null()) return settings;
  if (!file.json.is_object()) {
    return WithContext(ConfigTypeError(KeyType::kSection, file.json, file.as_written),
                       "invalid configuration file");
  }
  RETURN_IF_ERROR(ConfigDecoder(&settings).Decode(file.json, file.as_written, ""));
  settings.by_flag.erase(kNoFlag);
  return settings;
}

}  // namespace kvorum::flags

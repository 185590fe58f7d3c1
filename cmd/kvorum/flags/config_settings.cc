#include "cmd/kvorum/flags/config_settings.h"

#include <absl/strings/match.h>

#include <utility>

#include "base/strings.h"

namespace kvorum::flags {
namespace {

using Json = nlohmann::json;

std::string KeyPath(std::string_view section, std::string_view name) {
  return StrCat(section, section.empty() ? "" : ".", name);
}

bool IsSameKey(std::string_view a, std::string_view b) {
  return absl::EqualsIgnoreCase(ToAbsl(a), ToAbsl(b));
}

Flag* FindKey(FlagValues& values, std::string_view section, std::string_view name) {
  for (Flag& flag : values.flags) {
    const std::optional<ConfigKey>& key = flag.traits.key;
    if (!key || key->section != section) continue;
    if (IsSameKey(key->name.empty() ? flag.name : key->name, name)) return &flag;
  }
  return nullptr;
}

// Returns the table's path of the section `name` in `parent`, or "" if there is no such section.
// REQUIRES: every section has a key that is not a section.
std::string_view FindSection(const FlagValues& values, std::string_view parent,
                             std::string_view name) {
  if (name.find('.') != std::string_view::npos) return "";
  const std::string path = KeyPath(parent, name);
  for (const Flag& flag : values.flags) {
    const std::optional<ConfigKey>& key = flag.traits.key;
    if (key && IsSameKey(key->section, path)) return key->section;
  }
  return "";
}

// Finds a key with an etcd 3.6 name. Only the top-level keys had such names.
OldFlag* FindOldKey(FlagValues& values, std::string_view name) {
  for (OldFlag& flag : values.old_flags) {
    const std::optional<ConfigKey>& key = flag.successor->traits.key;
    if (key && key->section.empty() && IsSameKey(flag.name, name)) return &flag;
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
  ConfigDecoder(FlagValues* values, ConfigSettings* settings)
      : values_(*values), settings_(*settings) {}

  // `section` is the path of `object`, which is empty at the top level.
  Status Decode(const Json& object, const Json& as_written, std::string_view section) {
    for (const auto& [name, value] : object.items()) {
      Flag* flag = FindKey(values_, section, name);
      OldFlag* old = section.empty() ? FindOldKey(values_, name) : nullptr;
      const std::string_view subsection = FindSection(values_, section, name);
      if (flag == nullptr && old == nullptr && subsection.empty()) {
        settings_.unknown_keys.push_back(KeyPath(section, name));
        if (section.empty()) NoteRemovedFeature(name, value, as_written);
        continue;
      }
      if (value.is_null()) continue;
      const ConfigEntry entry = {KeyPath(section, name), value, as_written.at(name)};
      if (flag != nullptr) {
        ASSIGN_OR_RETURN(settings_.by_flag[flag], entry.As(flag->field.key_type));
      } else if (old != nullptr) {
        ASSIGN_OR_RETURN(const ConfigValue text, entry.As(old->key_type()));
        settings_.by_old_flag.emplace_back(old, std::get<std::string>(text));
      } else if (value.is_object()) {
        RETURN_IF_ERROR(Decode(value, entry.as_written, subsection));
      } else {
        return entry.Named(ConfigTypeError(KeyType::kSection, value, entry.as_written));
      }
    }
    return absl::OkStatus();
  }

 private:
  void NoteRemovedFeature(const std::string& name, const Json& value, const Json& file_as_written) {
    if (value.is_null() || value.is_structured()) return;
    for (const RemovedFlag& flag : RemovedFlags()) {
      if (!IsSameKey(flag.name, name)) continue;
      const std::string text = flag.is_bool && value.is_boolean()
                                   ? value.dump()
                                   : file_as_written.at(name).get<std::string>();
      if (!CheckRemovedFlag(flag, text).ok()) settings_.removed_features.push_back(&flag);
    }
  }

  FlagValues& values_;
  ConfigSettings& settings_;
};

}  // namespace

StatusOr<ConfigSettings> DecodeConfig(const Yaml& file, FlagValues* values) {
  ConfigSettings settings;
  if (file.json.is_null()) return settings;
  if (!file.json.is_object()) {
    return WithContext(ConfigTypeError(KeyType::kSection, file.json, file.as_written),
                       "invalid configuration file");
  }
  RETURN_IF_ERROR(ConfigDecoder(values, &settings).Decode(file.json, file.as_written, ""));
  return settings;
}

}  // namespace kvorum::flags

#include "cmd/kvorum/flags/log_flags.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <cctype>
#include <limits>

#include <nlohmann/json.hpp>

#include "base/go/go_quote.h"
#include "base/strings.h"
#include "cmd/kvorum/flags/flag_values.h"

namespace kvorum::flags {
namespace {

using OrderedJson = nlohmann::ordered_json;

constexpr char kDefaultOutput[] = "default";
constexpr char kDiscard[] = "/dev/null";
constexpr int64_t kMegabyte = 1 << 20;

std::string ToLower(std::string text) {
  std::transform(text.begin(), text.end(), text.begin(),
                 [](unsigned char c) { return std::tolower(c); });
  return text;
}

bool Has(const std::vector<std::string>& outputs, std::string_view name) {
  return std::find(outputs.begin(), outputs.end(), name) != outputs.end();
}

Status WrongType(const OrderedJson& value, std::string_view name, std::string_view expected) {
  const std::string given = value.is_structured() ? StrCat("an ", value.type_name()) : value.dump();
  return Invalid(
      StrCat("invalid log rotation config: ", name, " must be ", expected, ", got ", given));
}

Status ReadCount(const OrderedJson& value, std::string_view field, int64_t* count) {
  const bool fits =
      value.is_number_integer() &&
      (!value.is_number_unsigned() || value.get<uint64_t>() <= std::numeric_limits<int64_t>::max());
  if (!fits) return WrongType(value, field, "an integer");
  *count = value.get<int64_t>();
  if (*count >= 0) return absl::OkStatus();
  // etcd accepts a negative value, and then loses every log line.
  return Invalid(StrCat("invalid log rotation config: ", field, " must not be negative"));
}

Status ReadSwitch(const OrderedJson& value, std::string_view field, bool* on) {
  if (!value.is_boolean()) return WrongType(value, field, "true or false");
  *on = value.get<bool>();
  return absl::OkStatus();
}

Status ReadSetting(const std::string& key, const OrderedJson& value, log::Rotation* rotation) {
  const std::string field = ToLower(key);  // Go's JSON decoder ignores the case of keys.
  if (value.is_null()) return absl::OkStatus();
  if (field == "maxsize") {
    int64_t megabytes = 0;
    RETURN_IF_ERROR(ReadCount(value, field, &megabytes));
    constexpr int64_t kMax = std::numeric_limits<int64_t>::max() / kMegabyte;
    if (megabytes > 0) rotation->file_bytes_max = std::min(megabytes, kMax) * kMegabyte;
    return absl::OkStatus();
  }
  if (field == "maxage") return ReadCount(value, field, &rotation->age_days_max);
  if (field == "maxbackups") return ReadCount(value, field, &rotation->backups_max);
  if (field == "localtime") return ReadSwitch(value, field, &rotation->local_time);
  if (field == "compress") return ReadSwitch(value, field, &rotation->compress);
  return absl::OkStatus();  // Like Go's decoder, ignore unknown keys.
}

// Rotation requires a single file among the outputs. etcd counts the journal as a file.
Status CheckRotatedOutputs(const std::vector<std::string>& outputs) {
  const auto files = std::count_if(outputs.begin(), outputs.end(), [](const std::string& output) {
    return output != kDefaultOutput && output != "stderr" && output != "stdout";
  });
  if (files == 1 || (files == 0 && outputs.size() > 1)) return absl::OkStatus();
  return Invalid(
      "--log-outputs requires a single file path when --log-rotate-config-json is defined");
}

Status CheckJournal(const std::vector<std::string>& outputs) {
  if (!Has(outputs, log::kJournalOutput) || outputs.size() == 1) return absl::OkStatus();
  const std::string all = absl::StrJoin(
      outputs, " ", [](std::string* out, const std::string& output) { *out += GoQuote(output); });
  return Invalid(StrCat("running with systemd/journal but other '--log-outputs' values ([", all,
                        "]) are configured with 'default'; override 'default' value with something "
                        "else"));
}

}  // namespace

Status ValidateLogging(const FlagValues& values) {
  const std::string& logger = values.config.logger;
  if (logger != "zap" && logger != "capnslog") {
    return Invalid("unknown logger option " + GoQuote(logger));
  }
  const std::vector<std::string> outputs = LogOutputs(values);
  if (outputs.size() > 1 && Has(outputs, kDefaultOutput)) {
    return Invalid("multi logoutput for \"default\" is not supported yet");
  }
  if (values.log_rotation) {
    RETURN_IF_ERROR(CheckRotatedOutputs(outputs));
    RETURN_IF_ERROR(ParseRotation(values.log_rotation_json).status());
  }
  RETURN_IF_ERROR(CheckJournal(outputs));
  const std::string& format = values.log_format;
  if (format.empty() || format == "json" || format == "console") return absl::OkStatus();
  return Invalid("unknown log format: " + format + ", supported values json, console");
}

std::string LogLevel(const FlagValues& values) {
  const std::string level = ToLower(values.config.log_level);
  if (level == "warning") return "warn";
  return level.empty() ? "info" : level;
}

std::vector<std::string> LogOutputs(const FlagValues& values) {
  std::vector<std::string> outputs = values.config.log_outputs;
  if (outputs.empty()) outputs.push_back(kDefaultOutput);
  return outputs;
}

log::Setup LogSetup(const FlagValues& values) {
  log::Setup setup;
  setup.level = *log::ParseLevel(LogLevel(values));
  if (values.log_format == "console") setup.format = log::LineFormat::kConsole;
  setup.outputs = LogOutputs(values);
  std::replace(setup.outputs.begin(), setup.outputs.end(), std::string(kDefaultOutput),
               std::string("stderr"));
  // /dev/null disables all other outputs.
  if (Has(setup.outputs, kDiscard)) setup.outputs = {kDiscard};
  if (values.log_rotation) {
    setup.rotation = *ParseRotation(values.log_rotation_json);
  }
  return setup;
}

StatusOr<log::Rotation> ParseRotation(const std::string& json) {
  OrderedJson settings;
  try {
    settings = OrderedJson::parse(json);
  } catch (const OrderedJson::parse_error& error) {
    constexpr std::string_view kPrefix = "improperly formatted log rotation config: ";
    if (error.byte == 0 || error.byte > json.size()) {
      return Invalid(StrCat(kPrefix, "unexpected end of JSON input"));
    }
    return Invalid(StrCat(kPrefix, "invalid character ",
                          GoQuoteByte(static_cast<unsigned char>(json[error.byte - 1])),
                          " at byte ", error.byte));
  } catch (const OrderedJson::out_of_range&) {  // For example "1e999".
    return Invalid("invalid log rotation config: json: a number is out of range");
  }
  log::Rotation rotation;
  if (settings.is_null()) return rotation;
  if (!settings.is_object()) return WrongType(settings, "the value", "a JSON object");
  for (const auto& [key, value] : settings.items()) {
    RETURN_IF_ERROR(ReadSetting(key, value, &rotation));
  }
  return rotation;
}

}  // namespace kvorum::flags

#include "cmd/kvorum/flags/config_file.h"

#include <absl/strings/str_split.h>

#include <cerrno>
#include <cstdio>
#include <memory>
#include <utility>
#include <variant>

#include "base/go/go_errno.h"
#include "base/go/urls.h"
#include "base/strings.h"
#include "cmd/kvorum/flags/config_settings.h"
#include "cmd/kvorum/flags/feature_gates.h"
#include "cmd/kvorum/flags/flag_table.h"
#include "cmd/kvorum/flags/flag_values.h"
#include "cmd/kvorum/flags/yaml.h"

namespace kvorum::flags {
namespace {

constexpr size_t kConfigBytesMax = 1 << 20;

// In the order in which etcd checks them.
constexpr std::string_view kUrlFlags[] = {"listen-peer-urls",        "listen-client-urls",
                                          "listen-client-http-urls", "initial-advertise-peer-urls",
                                          "advertise-client-urls",   "listen-metrics-urls"};

// Reads until EOF, because the path may be a pipe, as with a shell's process substitution.
StatusOr<std::string> ReadText(const std::string& path) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(std::fopen(path.c_str(), "re"),
                                                             &std::fclose);
  if (file == nullptr) return Invalid(StrCat("open ", path, ": ", GoErrno(errno)));
  std::string text(kConfigBytesMax + 1, '\0');
  text.resize(std::fread(text.data(), 1, text.size(), file.get()));
  if (std::ferror(file.get()) != 0) {
    return Invalid(StrCat("read ", path, ": ", GoErrno(errno)));
  }
  if (text.size() > kConfigBytesMax)
    return Invalid(StrCat("read ", path, ": file is larger than 1 MiB"));
  return text;
}

std::string TakeText(std::string_view flag, ConfigSettings* settings) {
  const auto node = settings->by_flag.extract(flag);
  return node.empty() ? std::string() : std::get<std::string>(node.mapped());
}

// Moves the URL and host settings to `values`. An empty string keeps the default. Returns etcd's
// fatal message for an invalid setting, or an empty string on success.
std::string TakeUrls(ConfigSettings* settings, FlagValues* values) {
  const auto last_words = [](std::string_view key, const Status& status) {
    return StrCat("unexpected error setting up ", key, ": ", status.message(), "\n");
  };
  for (const std::string_view flag : kUrlFlags) {
    const std::string text = TakeText(flag, settings);
    if (text.empty()) continue;
    const StatusOr<std::vector<Url>> urls = ParseUrlList(absl::StrSplit(text, ','));
    if (!urls.ok()) {
      // etcd's message names the same wrong key.
      const bool client = flag == "advertise-client-urls";
      return last_words(client ? "advertise-peer-urls" : flag, urls.status());
    }
    values->PutList(flag, UrlTexts(*urls));
  }
  for (const std::string_view flag : {"cors", "host-whitelist"}) {
    const std::string text = TakeText(flag, settings);
    const Status status = text.empty() ? Status() : values->Set(FindFlag(flag), text);
    if (!status.ok()) return last_words(flag, status);
  }
  return "";
}

bool MeansDefault(std::string_view flag, std::string_view text) {
  return (flag == "initial-cluster" && text == FindFlag(flag).initial) ||
         (flag == "initial-cluster-state" && text.empty()) ||
         (flag == "self-signed-cert-validity" && text == "0");
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the values are moved out of the map.
void TakeTheRest(ConfigSettings settings, FlagValues* values) {
  for (auto& [flag, setting] : settings.by_flag) {
    if (auto* list = std::get_if<std::vector<std::string>>(&setting)) {
      if (!list->empty()) values->PutList(flag, std::move(*list));
    } else if (auto& text = std::get<std::string>(setting); !MeansDefault(flag, text)) {
      values->Put(flag, std::move(text));
    }
  }
  // Mark the flag as set: unlike the command line, a file may omit it despite listen-client-urls.
  values->PutList("advertise-client-urls", values->List("advertise-client-urls"));
}

Status TakeFile(const std::string& path, FlagValues* values, ConfigFileResult* result) {
  ASSIGN_OR_RETURN(const std::string text, ReadText(path));
  const StatusOr<Yaml> yaml = ParseYaml(text);
  RETURN_IF_ERROR(yaml.status(), "error converting YAML to JSON");
  ASSIGN_OR_RETURN(ConfigSettings settings, DecodeConfig(*yaml));
  if (yaml->more) {
    result->lines.push_back({log::Level::kWarn,
                             "only the first document of the configuration file is read",
                             {{"path", path}}});
  }
  if (!settings.unknown_keys.empty()) {
    result->lines.push_back({log::Level::kWarn,
                             "the configuration file has unknown keys, which are ignored",
                             {{"path", path}, {"keys", settings.unknown_keys}}});
  }
  for (const FlagDefinition& flag : AllFlags()) {
    if (yaml->repeated_keys.contains(std::string(flag.name))) values->NoteRepetition(flag);
  }
  for (const RemovedFlag* flag : settings.removed_features) {
    result->lines.push_back(IgnoredSettingWarning(*flag, StrCat("the key ", flag->name)));
  }
  for (const auto& [flag, text] : settings.by_old_flag) RETURN_IF_ERROR(values->Set(*flag, text));
  if (const std::string gates = TakeText("feature-gates", &settings); !gates.empty()) {
    RETURN_IF_ERROR(values->Set(FindFlag("feature-gates"), gates));
  }
  // An empty section is often an indentation mistake, which would turn off peer TLS.
  const auto peer_tls = yaml->json.find("peer-transport-security");
  if (peer_tls != yaml->json.end() && !peer_tls->is_object()) {
    return Invalid("invalid peer-transport-security");
  }
  result->last_words = TakeUrls(&settings, values);
  TakeTheRest(std::move(settings), values);
  return absl::OkStatus();
}

}  // namespace

ConfigFileResult ReadConfigFile(const std::string& path, FlagValues* values) {
  ConfigFileResult result;
  result.status = TakeFile(path, values, &result);
  return result;
}

}  // namespace kvorum::flags

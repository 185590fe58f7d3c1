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
#include "cmd/kvorum/flags/flag_values.h"
#include "cmd/kvorum/flags/syntax/yaml.h"

namespace kvorum::flags {
namespace {

constexpr size_t kConfigBytesMax = 1 << 20;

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

std::string TakeText(Flag& flag, ConfigSettings* settings) {
  const auto node = settings->by_flag.extract(&flag);
  return node.empty() ? std::string() : std::get<std::string>(node.mapped());
}

// Moves the URL and host settings to `values`. An empty string keeps the default. Returns etcd's
// fatal message for an invalid setting, or an empty string on success.
std::string TakeUrls(ConfigSettings* settings, FlagValues* values) {
  const auto last_words = [](std::string_view key, const Status& status) {
    return StrCat("unexpected error setting up ", key, ": ", status.message(), "\n");
  };
  server::Config& config = values->config;
  // In the order in which etcd checks them.
  for (Strings* field : {&config.listen_peer_urls, &config.listen_client_urls,
                         &config.listen_client_http_urls, &config.initial_advertise_peer_urls,
                         &config.advertise_client_urls, &config.listen_metrics_urls}) {
    Flag& flag = values->MutableFlagOf(field);
    const std::string text = TakeText(flag, settings);
    if (text.empty()) continue;
    const StatusOr<std::vector<Url>> urls = ParseUrlList(absl::StrSplit(text, ','));
    if (!urls.ok()) {
      // etcd's message names the same wrong key.
      const bool client = field == &config.advertise_client_urls;
      return last_words(client ? "advertise-peer-urls" : flag.name, urls.status());
    }
    *field = UrlTexts(*urls);
    flag.is_set = true;
  }
  for (Strings* field : {&config.cors, &config.host_whitelist}) {
    Flag& flag = values->MutableFlagOf(field);
    const std::string text = TakeText(flag, settings);
    const Status status = text.empty() ? Status() : flag.Set(text);
    if (!status.ok()) return last_words(flag.name, status);
  }
  // Unlike the command line, a file may omit this key despite listen-client-urls.
  values->MutableFlagOf(&config.advertise_client_urls).is_set = true;
  return "";
}

Status TakeTheRest(const ConfigSettings& settings) {
  for (const auto& [flag, value] : settings.by_flag) {
    if (const auto* list = std::get_if<Strings>(&value)) {
      if (list->empty()) continue;
      *std::get<Strings*>(flag->field.pointer) = *list;  // The elements may contain commas.
    } else {
      const std::string_view text = std::get<std::string>(value);
      if (text == flag->traits.unset_in_file) continue;
      RETURN_IF_ERROR(flag->field.Put(text));
    }
    flag->is_set = true;
  }
  return absl::OkStatus();
}

Status TakeFile(const std::string& path, FlagValues* values, ConfigFileResult* result) {
  ASSIGN_OR_RETURN(const std::string text, ReadText(path));
  const StatusOr<Yaml> yaml = ParseYaml(text);
  RETURN_IF_ERROR(yaml.status(), "error converting YAML to JSON");
  ASSIGN_OR_RETURN(ConfigSettings settings, DecodeConfig(*yaml, values));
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
  for (Flag& flag : values->flags) {
    if (yaml->repeated_keys.contains(std::string(flag.name))) flag.replaced.emplace_back();
  }
  for (const RemovedFlag* flag : settings.removed_features) {
    result->lines.push_back(IgnoredSettingWarning(*flag, StrCat("the key ", flag->name)));
  }
  for (const auto& [flag, text] : settings.by_old_flag) RETURN_IF_ERROR(flag->Set(text));
  Flag& gates_flag = values->MutableFlagOf(&values->feature_gates);
  if (const std::string gates = TakeText(gates_flag, &settings); !gates.empty()) {
    RETURN_IF_ERROR(gates_flag.Set(gates));
  }
  // An empty section is often an indentation mistake, which would turn off peer TLS.
  const auto peer_tls = yaml->json.find("peer-transport-security");
  if (peer_tls != yaml->json.end() && !peer_tls->is_object()) {
    return Invalid("invalid peer-transport-security");
  }
  result->last_words = TakeUrls(&settings, values);
  return TakeTheRest(settings);
}

}  // namespace

ConfigFileResult ReadConfigFile(const std::string& path, FlagValues* values) {
  ConfigFileResult result;
  result.status = TakeFile(path, values, &result);
  return result;
}

}  // namespace kvorum::flags

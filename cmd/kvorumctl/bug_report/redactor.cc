#include "cmd/kvorumctl/bug_report/redactor.h"

#include <iomanip>
#include <sstream>

#include "base/strings.h"

namespace kvorum::ctl {
namespace {

// The members mask passwords by themselves. --auth-token has only a token type and paths.
bool IsPrivateFlag(const std::string& flag) {
  return flag.contains("prefix") || flag == "discovery-user" ||
         (flag.ends_with("-token") && flag != "auth-token");
}

}  // namespace

void Redactor::Redact(kvorumpb::DescribeResponse* response) {
  for (kvorumpb::PrefixQuotaUse& use : *response->mutable_prefix_quotas()) {
    use.set_prefix(Alias(use.prefix()));
  }
  for (auto* settings : {response->mutable_settings(), response->mutable_shared_settings()}) {
    for (kvorumpb::Setting& setting : *settings) {
      if (!IsPrivateFlag(setting.name()) || setting.value() == "none") continue;
      setting.set_value(Alias(setting.value()));
    }
  }
  for (kvorumpb::Condition& condition : *response->mutable_conditions()) {
    if (condition.type() != "setting_ineffective" || !IsPrivateFlag(condition.subject())) continue;
    condition.set_detail(StrCat("The details of --", condition.subject(), " are hidden."));
  }
}

std::string Redactor::RedactMetrics(const std::string& text) {
  std::string redacted;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line); redacted += '\n') {
    const bool has_prefixes = !line.starts_with('#') && line.contains("_prefix_quota");
    std::istringstream rest(line);
    for (char next = 0; rest.get(next);) {
      std::string label;
      const bool hides = has_prefixes && next == '"';
      if (hides) rest.unget() >> std::quoted(label);
      redacted += hides ? StrCat("\"", Alias(label), "\"") : std::string(1, next);
    }
  }
  return redacted;
}

std::string Redactor::Alias(const std::string& text) {
  if (text.empty()) return text;
  return StrCat("hidden-", aliases_.try_emplace(text, aliases_.size() + 1).first->second);
}

}  // namespace kvorum::ctl

#include "tests/e2e/runbooks/runbook.h"

#include <cstdlib>

namespace kvorum::e2e {

using ::testing::HasSubstr;

Runbook::Runbook() {
  Set("ETCDCTL_API", "3");
  Set("PATH", std::string(KVORUMUTL_DIR) + ":" + std::getenv("PATH"));
}

void Runbook::Set(const std::string& name, const std::string& value) {
  std::erase_if(environment_,
                [&](const std::string& entry) { return entry.starts_with(name + "="); });
  environment_.push_back(name + "=" + value);
}

CommandResult Runbook::Run(const std::string& script) const {
  return RunCommand({"env", "--chdir=" + dir(), "bash", "-euo", "pipefail", "-c", script},
                    environment_, "", kWaitTimeout);
}

bool Runbook::Restores(const std::string& tool) const {
  const CommandResult help = Run(tool + " snapshot restore --help 2>&1");
  return help.exit_code == 0 && help.out.find("--initial-advertise-peer-urls") != std::string::npos;
}

std::string Runbook::Ok(const std::string& script) const {
  const CommandResult result = Run(script);
  EXPECT_EQ(result.exit_code, 0) << script << "\n" << result.out << result.err;
  return result.out;
}

void Runbook::Refused(const std::string& script, const std::string& error) const {
  const CommandResult result = Run(script);
  EXPECT_EQ(result.exit_code, 1) << script << "\n" << result.out << result.err;
  EXPECT_THAT(result.err, HasSubstr("Error: " + error + "\n")) << script;
}

int64_t Runbook::Status(const std::string& endpoint, const std::string& name) const {
  const std::string json = Ok(EtcdctlAt(endpoint) + " endpoint status -w json");
  const std::string key = "\"" + name + "\":";
  const size_t at = json.find(key);
  EXPECT_NE(at, std::string::npos) << name << " in " << json;
  return at == std::string::npos ? 0 : std::stoll(json.substr(at + key.size()));
}

}  // namespace kvorum::e2e

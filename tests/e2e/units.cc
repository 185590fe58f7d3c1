#include "tests/e2e/units.h"

#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <map>
#include <sstream>

#include "tests/e2e/process.h"

namespace kvorum::e2e {
namespace {

bool IsComment(const std::string& line) { return line.empty() || line[0] == '#' || line[0] == ';'; }

std::vector<std::string> Words(const std::string& text) {
  std::istringstream in(text);
  std::vector<std::string> words;
  for (std::string word; in >> word;) words.push_back(word);
  return words;
}

void Set(const std::string& name, const std::string& value, Unit* unit) {
  if (name == "Type") {
    unit->type = value;
  } else if (name == "WorkingDirectory") {
    unit->working_directory = value;
  } else if (name == "Environment") {
    for (const std::string& word : Words(value)) unit->environment.push_back(word);
  } else if (name == "EnvironmentFile") {
    unit->environment_files.push_back(value);
  } else if (name == "ExecStartPre") {
    unit->exec_start_pre = value;
  } else if (name == "ExecStart") {
    unit->exec_start = value;
  } else if (name == "Restart") {
    unit->restart = value;
  } else if (name == "LimitNOFILE") {
    unit->limit_nofile = std::stoi(value);
  }
}

std::vector<std::string> ReadEnvironmentFile(const std::string& setting) {
  const bool optional = setting[0] == '-';
  std::ifstream in(setting.substr(optional ? 1 : 0));
  if (!in && !optional) Die("no environment file " + setting);
  std::vector<std::string> result;
  for (std::string line; std::getline(in, line);) {
    if (IsComment(line)) continue;
    const size_t equals = line.find('=');
    if (equals == std::string::npos) Die("no variable: " + line);
    std::string value = line.substr(equals + 1);
    const bool quoted = value.size() > 1 && value.front() == '"' && value.back() == '"';
    if (quoted) value = value.substr(1, value.size() - 2);
    result.push_back(line.substr(0, equals + 1) + value);
  }
  return result;
}

}  // namespace

Unit ReadUnit(const std::string& text) {
  Unit unit;
  std::string section;
  std::string joined;  // Accumulates lines continued with a backslash.
  std::istringstream in(text);
  for (std::string line; std::getline(in, line);) {
    joined += line;
    if (!joined.empty() && joined.back() == '\\') {
      joined.back() = ' ';
      continue;
    }
    line.swap(joined);
    joined.clear();
    if (IsComment(line)) continue;
    const size_t equals = line.find('=');
    if (line.front() == '[' && line.back() == ']') {
      section = line;
    } else if (equals == std::string::npos) {
      Die("neither a section nor a setting: " + line);
    } else if (section == "[Service]") {
      Set(line.substr(0, equals), line.substr(equals + 1), &unit);
    }
  }
  return unit;
}

std::vector<std::string> EnvironmentOf(const Unit& unit) {
  std::vector<std::string> all = unit.environment;
  for (const std::string& file : unit.environment_files) {
    for (std::string& variable : ReadEnvironmentFile(file)) all.push_back(std::move(variable));
  }
  std::map<std::string, std::string> last;
  for (const std::string& variable : all) last[variable.substr(0, variable.find('='))] = variable;
  std::vector<std::string> result;
  for (auto& [name, variable] : last) result.push_back(std::move(variable));
  return result;
}

std::vector<std::string> CommandOf(const Unit& unit, const std::vector<std::string>& environment) {
  std::string line = unit.exec_start;
  for (const std::string& variable : environment) {
    const size_t equals = variable.find('=');
    const std::string name = variable.substr(0, equals);
    for (const std::string& form : {"${" + name + "}", "$" + name}) {
      for (size_t at = line.find(form); at != std::string::npos; at = line.find(form, at)) {
        line.replace(at, form.size(), variable.substr(equals + 1));
      }
    }
  }
  return Words(line);
}

NotifySocket::NotifySocket() : fd_(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0)) {
  sockaddr_un address = {};
  address.sun_family = AF_UNIX;
  std::strncpy(address.sun_path, path().c_str(), sizeof(address.sun_path) - 1);
  if (bind(fd_, reinterpret_cast<sockaddr*>(&address), sizeof(address)) != 0) {
    Die(std::string("bind: ") + std::strerror(errno));
  }
}

NotifySocket::~NotifySocket() { close(fd_); }

std::string NotifySocket::Wait(std::chrono::seconds timeout) {
  pollfd waiting = {.fd = fd_, .events = POLLIN, .revents = 0};
  const auto milliseconds = std::chrono::milliseconds(timeout).count();
  if (poll(&waiting, 1, static_cast<int>(milliseconds)) != 1) return "";
  char buffer[4096];
  const ssize_t got = recv(fd_, buffer, sizeof(buffer), 0);
  return std::string(buffer, got < 0 ? 0 : static_cast<size_t>(got));
}

}  // namespace kvorum::e2e

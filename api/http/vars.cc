#include "api/http/vars.h"

#include <absl/strings/str_cat.h>
#include <absl/strings/str_split.h>
#include <sys/resource.h>
#include <unistd.h>

#include <fstream>
#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

namespace kvorum::api {
namespace {

using Json = nlohmann::ordered_json;

// Replaces invalid UTF-8, because command-line arguments may contain any bytes.
std::string Print(const Json& value) {
  return value.dump(-1, ' ', false, Json::error_handler_t::replace);
}

uint64_t SoftDescriptorLimit() {
  rlimit limit = {};
  getrlimit(RLIMIT_NOFILE, &limit);
  return limit.rlim_cur;
}

// Reports the resident set size as Sys.
Json Memory() {
  std::ifstream file("/proc/self/statm");
  uint64_t virtual_pages = 0;
  uint64_t resident_pages = 0;
  file >> virtual_pages >> resident_pages;
  return {{"Sys", resident_pages * static_cast<uint64_t>(sysconf(_SC_PAGESIZE))}};
}

std::string Hex(MemberId id) { return absl::StrCat(absl::Hex(id.value())); }

Json RaftStatus(server::Server& server) {
  const server::ServerStatus status = server.status();
  const bool leads = status.leader == server.member_id();
  return {{"id", Hex(server.member_id())},
          {"term", status.raft_term.value()},
          {"commit", status.raft_index.value()},
          {"lead", Hex(status.leader)},
          {"raftState", leads ? "StateLeader" : "StateFollower"},
          {"applied", status.raft_applied_index.value()}};
}

std::string VarsJson(server::Server& server, const std::vector<std::string>& command_line) {
  const std::map<std::string, Json> variables = {
      {"cmdline", command_line},
      {"file_descriptor_limit", SoftDescriptorLimit()},
      {"memstats", Memory()},
      {"raft.status", RaftStatus(server)},
  };
  std::string text;
  for (const auto& [name, value] : variables) {
    text += text.empty() ? "{\n" : ",\n";
    text += '"' + name + "\": " + Print(value);
  }
  return text + "\n}\n";
}

}  // namespace

void AddVars(HttpRouter* router, server::Server* server,
             const std::vector<std::string>& command_line) {
  router->Get("/debug/vars",
              [server, command_line](const http::Request&, const HttpRouter::Respond& respond) {
                http::Reply reply;
                reply.headers = {{"Content-Type", "application/json; charset=utf-8"}};
                reply.body = VarsJson(*server, command_line);
                respond(std::move(reply));
              });
}

}  // namespace kvorum::api

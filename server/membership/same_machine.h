#pragma once
// Checks whether peer URLs refer to the local host. It uses only the network interfaces, the host
// name and /etc/hosts, so it never blocks on DNS.

#include <set>
#include <string>
#include <vector>

namespace kvorum::server {

// The addresses and names of a host. Loopback addresses and "localhost" need not be listed.
struct MachineNames {
  std::set<std::string> addresses;  // In the format of inet_ntop.
  std::set<std::string> hosts;      // In lower case.
};
MachineNames NamesOfThisMachine();
// Returns the names that `hosts_file`, the contents of /etc/hosts, maps to one of `addresses` or to
// a loopback address.
std::set<std::string> LocalHosts(const std::string& hosts_file,
                                 const std::set<std::string>& addresses);

// Returns true if none of the URLs is reachable from another host.
bool OnlyOnSameMachine(const std::vector<std::string>& urls);
// Returns true if any of the URLs is local or uses a name or an address of `machine`.
bool LeadsTo(const std::vector<std::string>& urls, const MachineNames& machine);

}  // namespace kvorum::server

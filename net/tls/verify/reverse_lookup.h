#pragma once
// Finds all names of an IP address, as Go's resolver does. getnameinfo() returns only the first.

#include <netinet/in.h>

#include <string>
#include <vector>

namespace kvorum::tls {

// Returns the names and aliases on all lines of the hosts file `text` that have this address. They
// keep their case, because etcd compares them with the SANs case-sensitively.
std::vector<std::string> NamesInHostsFile(const std::string& text, const std::string& ip);

// Returns all PTR records of the address, or none if the query fails. Blocks until the name server
// responds. If `server` is set, it replaces the name servers of /etc/resolv.conf.
std::vector<std::string> LookUpPtrRecords(const std::string& ip,
                                          const sockaddr_in* server = nullptr);

}  // namespace kvorum::tls

#pragma once
// Formats TLS errors as Go's crypto/tls does, so that they match etcd's log and the output of its
// clients.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/go/go_errno.h"  // for the errors of sockets and files

namespace kvorum::tls {

// Returns the name of an alert, such as "bad certificate" for 42, or "alert(7)" for an unnamed one.
std::string AlertText(int alert);

// Describes an operation on a socket, as in "read tcp 127.0.0.1:2379->127.0.0.1:40112". `operation`
// is "read" or "write".
std::string SocketText(std::string_view operation, int fd);

// Formats the list as Go's %x does: "[302 301]".
std::string HexList(const std::vector<uint16_t>& numbers);

// Returns Go's message for an OpenSSL reason code (ERR_GET_REASON in the SSL library), or an empty
// string if Go reports only the alert that it sent. `server` is true if we are the server.
std::string_view ReasonText(int reason, bool server);

// Returns OpenSSL's message for the first error in this thread's error queue, and clears the queue.
// Used for calls that rarely fail unless memory runs out.
std::string TakeOpenSslError();

}  // namespace kvorum::tls

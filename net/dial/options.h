#pragma once
// The settings of a client of an etcd or kvorum cluster.

#include <string>
#include <vector>

#include "base/clock.h"

namespace kvorum::dial {

struct Options {
  std::vector<std::string> endpoints;  // URLs or "host:port".
  // All durations must be positive.
  Duration dial_timeout = std::chrono::seconds(2);
  Duration request_timeout = std::chrono::seconds(5);  // Excludes the time to connect.
  Duration keepalive_time = std::chrono::seconds(2);
  Duration keepalive_timeout = std::chrono::seconds(6);

  // PEM files. If they are empty, no client certificate is sent and the system CAs are trusted.
  std::string cert_file;
  std::string key_file;
  std::string trusted_ca_file;
  // The name to verify in the server certificate. Defaults to the endpoint's host.
  std::string server_name;
  bool insecure_transport = true;  // Use plaintext unless the URL or a TLS option requires TLS.
  bool skip_verification = false;

  // Either a user name and password, or an existing token (JWT). Empty for no authentication.
  std::string user;
  std::string password;
  std::string auth_token;
};

}  // namespace kvorum::dial

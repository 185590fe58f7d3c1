#pragma once
// Password hashing with bcrypt. Hashes use the crypt(5) text format, as in etcd: "$2a$", the cost,
// 22 characters of salt and 31 characters of hash.

#include <string>
#include <string_view>

#include "base/status.h"

namespace kvorum::server {

// Bounds of the bcrypt cost, which means 2^cost rounds. A hash takes about 50 ms at cost 10, and
// each increment doubles that.
inline constexpr int kBcryptCostMin = 4;
inline constexpr int kBcryptCostMax = 31;

// Returns true if `password` matches `hash`. Takes as long as computing the hash.
bool IsPassword(std::string_view password, const std::string& hash);

// Returns the hash to store for a new password. Returns InvalidArgument if the password is longer
// than 72 bytes (bcrypt would ignore the rest) or contains a NUL, or if `cost` is out of bounds.
StatusOr<std::string> HashPassword(std::string_view password, int cost);

}  // namespace kvorum::server

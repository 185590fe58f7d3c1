#pragma once
// Recognizes a grant that would succeed without narrowing the role's access.
//
// A grant updates only the first permission with its key, and otherwise adds a duplicate. With
// `readwrite /cfg` and `readwrite /cfg --prefix`, granting `read /cfg --prefix` therefore leaves
// the prefix writable. Every etcd release applies the entry in that way, so kvorum must too, and
// rejects the request instead.

#include "proto/auth.pb.h"

namespace kvorum::server {

// Returns true if `role` would keep a permission for the same range that `granted` lacks.
bool IsIneffectiveGrant(const authpb::Role& role, const authpb::Permission& granted);

}  // namespace kvorum::server

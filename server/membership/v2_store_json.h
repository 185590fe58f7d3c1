#pragma once
// Encodes the membership as the JSON of etcd's v2 store, which is the payload of a `.snap` file.
// kvorum does not read it at startup, but etcd up to 3.6 reads it after a rollback to etcd, and
// etcd's tools print it.
// Follows etcd server/etcdserver/api/v2store and api/membership/storev2.go.

#include <string>

#include "server/membership/membership.h"

namespace kvorum::server {

std::string V2StoreJson(const Membership& membership);

// Returns the contents of the `.snap` file for `membership`, as of the entry at `index`.
raftpb::Snapshot MembershipSnapshot(const Membership& membership, Index index, Term term);

}  // namespace kvorum::server

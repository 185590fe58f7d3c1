#pragma once
// The versions reported to clients and peers. They are kept out of config.h, which nearly every
// file includes, so that a version change rebuilds quickly.

namespace kvorum::server {

inline constexpr char kServerVersion[] = "3.7.5";  // The etcd release that kvorum reports.
// The cluster version until all members have reported their versions.
inline constexpr char kMinClusterVersion[] = "3.0.0";
// The oldest etcd release with which this server exchanges Raft messages.
inline constexpr char kOldestPeerVersion[] = "3.5.0";

}  // namespace kvorum::server

#pragma once
// The wire format of a batch of lease renewals, which is kvorum's extension of the peer protocol.
// etcd and earlier releases of kvorum respond to its path with 404.
//
// The body of the POST is a sequence of lease IDs. The body of the response repeats each ID, in
// order, followed by its result. All are big-endian 64-bit integers. Any error other than a missing
// lease fails the whole batch, with the response of POST /leases.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"

namespace kvorum::server::peer {

inline constexpr char kRenewalBatchPath[] = "/kvorum/leases";
inline constexpr size_t kMaxBatchRenewals = 4096;

// A result is the TTL in seconds of a lease that was renewed, or one of these values.
inline constexpr int64_t kRenewalNotFound = -1;
inline constexpr int64_t kRenewalPending = -2;  // The sender must repeat it with POST /leases.

std::string EncodeRenewalBatch(std::span<const LeaseId> ids);
// Returns nullopt unless `body` consists of 1 to kMaxBatchRenewals IDs.
std::optional<std::vector<LeaseId>> DecodeRenewalBatch(std::string_view body);

// REQUIRES: there is one result for each ID.
std::string EncodeRenewalResults(std::span<const LeaseId> ids, std::span<const int64_t> results);
// Returns nullopt unless `body` has a valid result for each of `ids`, and nothing else.
std::optional<std::vector<int64_t>> DecodeRenewalResults(std::span<const LeaseId> ids,
                                                         std::string_view body);

}  // namespace kvorum::server::peer

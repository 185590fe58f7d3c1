#include "server/lease/lease.h"

#include "base/bytes.h"
#include "base/serialize.h"
#include "proto/lease.pb.h"

namespace kvorum::server {

// Each key has a tombstone in the RocksDB batch and one in the memtable, and a new index entry.
int64_t Lease::RevocationBytes() const {
  constexpr int64_t kOverheadPerKey = 110;
  constexpr int64_t kNegligibleBytes = 1 << 20;
  const int64_t bytes = 2 * key_bytes + kOverheadPerKey * std::ssize(keys);
  return bytes < kNegligibleBytes ? 0 : bytes;
}

std::string EncodeLeaseKey(LeaseId id) {
  std::string key;
  AppendBigEndian64(&key, static_cast<uint64_t>(id.value()));
  return key;
}

std::string EncodeLease(const Lease& lease) {
  leasepb::Lease row;
  row.set_id(lease.id.value());
  row.set_ttl(lease.ttl_seconds);
  row.set_remainingttl(lease.remaining_seconds);
  return SerializeBounded(row);
}

std::optional<Lease> DecodeLease(std::string_view value) {
  leasepb::Lease row;
  if (!ParseMessage(value, &row)) return std::nullopt;
  Lease lease;
  lease.id = LeaseId(row.id());
  lease.ttl_seconds = row.ttl();
  lease.remaining_seconds = row.remainingttl();
  return lease;
}

}  // namespace kvorum::server

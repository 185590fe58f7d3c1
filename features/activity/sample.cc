#include "features/activity/sample.h"

#include <absl/strings/escaping.h>

#include <algorithm>
#include <vector>

#include "base/strings.h"
#include "base/utf8.h"

namespace kvorum::activity {
namespace {

using kvorumpb::ActivityRequest;

Status CheckBetween(std::string_view name, int64_t value, int64_t min, int64_t max) {
  if (value >= min && value <= max) return absl::OkStatus();
  return absl::InvalidArgumentError(StrCat(name, " must be between ", min, " and ", max));
}

int64_t WeightOf(const Counts& counts, ActivityRequest::Order order) {
  switch (order) {
    case ActivityRequest::WRITES:
      return counts.writes;
    case ActivityRequest::READS:
      return counts.reads;
    case ActivityRequest::EVENTS:
      return counts.events;
    case ActivityRequest::BYTES:
      return counts.write_bytes + counts.read_bytes + counts.event_bytes;
    default:
      return counts.writes + counts.reads + counts.events;
  }
}

// Each field follows a byte with its length, because a name can contain any separator.
void Pack(const Client& client, std::string* packed) {
  static_assert(kMaxNameBytes <= UINT8_MAX);
  packed->clear();
  for (std::string_view field : {client.user, client.certificate_name, client.address}) {
    field = field.substr(0, kMaxNameBytes);
    packed->push_back(static_cast<char>(field.size()));
    packed->append(field);
  }
}

Client Unpack(std::string_view packed) {
  Client client;
  for (std::string_view* field : {&client.user, &client.certificate_name, &client.address}) {
    *field = packed.substr(1, static_cast<uint8_t>(packed.front()));
    packed.remove_prefix(1 + field->size());
  }
  return client;
}

std::string NameText(std::string_view name) {
  name = name.substr(0, kMaxNameBytes);
  return IsUtf8(name) ? std::string(name) : absl::CHexEscape(ToAbsl(name));
}

void SetCounts(const Counts& counts, kvorumpb::ActivityCounts* out) {
  out->set_writes(counts.writes);
  out->set_write_bytes(counts.write_bytes);
  out->set_reads(counts.reads);
  out->set_read_bytes(counts.read_bytes);
  out->set_events(counts.events);
  out->set_event_bytes(counts.event_bytes);
}

// Returns the rows that `request` selects, in its order.
std::vector<const CountsByName::value_type*> Heaviest(const CountsByName& sums,
                                                      const ActivityRequest& request) {
  std::vector<const CountsByName::value_type*> rows;
  for (const auto& row : sums) rows.push_back(&row);
  const auto rank = [&request](const CountsByName::value_type* row) {
    return std::pair(-WeightOf(row->second, request.order()), std::string_view(row->first));
  };
  const auto end = rows.begin() + std::min<int64_t>(request.limit(), std::ssize(rows));
  std::ranges::partial_sort(rows, end, {}, rank);
  rows.erase(end, rows.end());
  return rows;
}

}  // namespace

Status Normalize(ActivityRequest* request) {
  if (request->duration_milliseconds() == 0) request->set_duration_milliseconds(2000);
  if (request->depth() == 0) request->set_depth(2);
  if (request->limit() == 0) request->set_limit(20);
  RETURN_IF_ERROR(
      CheckBetween("duration_milliseconds", request->duration_milliseconds(), 100, 60'000));
  RETURN_IF_ERROR(CheckBetween("the length of prefix", std::ssize(request->prefix()), 0, 256));
  RETURN_IF_ERROR(CheckBetween("depth", request->depth(), 1, 16));
  RETURN_IF_ERROR(CheckBetween("limit", request->limit(), 1, 1000));
  return CheckBetween("order", request->order(), 0, ActivityRequest::Order_MAX);
}

std::string_view GroupOf(std::string_view key, size_t prefix_bytes, int64_t depth) {
  key = key.substr(0, kMaxKeyBytes);
  size_t end = prefix_bytes;
  for (; depth > 0; --depth) {
    const size_t slash = key.find('/', end + 1);  // A leading slash does not end a segment.
    if (slash == std::string_view::npos) break;
    end = slash + 1;
  }
  return end == prefix_bytes ? key : key.substr(0, end);
}

kvorumpb::ActivityClient ToMessage(const Client& client) {
  kvorumpb::ActivityClient message;
  message.set_user(NameText(client.user));
  message.set_certificate_name(NameText(client.certificate_name));
  message.set_address(NameText(client.address));
  return message;
}

void Sample::Add(const Client& client, std::span<const Access> accesses) {
  Shard& shard = shards_.local();
  Counts sum;
  for (const Access& access : accesses) {
    if (!access.key.starts_with(request_.prefix())) continue;
    shard.prefixes.Add(GroupOf(access.key, request_.prefix().size(), request_.depth()),
                       access.counts, WeightOf(access.counts, request_.order()));
    sum += access.counts;
  }
  if (sum == Counts()) return;
  shard.total += sum;
  Pack(client, &shard.packed_client);
  shard.clients.Add(shard.packed_client, sum, WeightOf(sum, request_.order()));
}

void Sample::Report(kvorumpb::ActivityResponse* response) const {
  Counts total;
  CountsByName prefixes;
  CountsByName clients;
  shards_.ForEachInUse([&](const Shard& shard) {
    total += shard.total;
    shard.prefixes.AddTo(&prefixes);
    shard.clients.AddTo(&clients);
    if (!shard.prefixes.exact() || !shard.clients.exact()) response->set_approximate(true);
  });
  SetCounts(total, response->mutable_total());
  for (const auto* row : Heaviest(prefixes, request_)) {
    kvorumpb::PrefixActivity* const out = response->add_prefixes();
    out->set_prefix(row->first);
    SetCounts(row->second, out->mutable_counts());
  }
  for (const auto* row : Heaviest(clients, request_)) {
    kvorumpb::ClientActivity* const out = response->add_clients();
    *out->mutable_client() = ToMessage(Unpack(row->first));
    SetCounts(row->second, out->mutable_counts());
  }
}

}  // namespace kvorum::activity

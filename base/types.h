#pragma once
// Strongly typed integers, which keep terms, indexes, revisions and IDs from being mixed up.
// Construction from an integer is explicit, and `value()` returns the integer. They are cheap value
// types.

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <ostream>
#include <string>

namespace kvorum {

template <typename Tag, typename Rep>
class TypedId {
 public:
  constexpr TypedId() = default;
  constexpr explicit TypedId(Rep value) : value_(value) {}

  constexpr Rep value() const { return value_; }
  constexpr auto operator<=>(const TypedId&) const = default;

  constexpr TypedId operator+(Rep n) const { return TypedId(value_ + n); }
  constexpr TypedId operator-(Rep n) const { return TypedId(value_ - n); }
  // Returns the distance between two values of the same type.
  constexpr Rep operator-(TypedId other) const { return value_ - other.value_; }
  constexpr TypedId& operator++() {
    ++value_;
    return *this;
  }

  template <typename H>
  friend H AbslHashValue(H h, TypedId id) {
    return H::combine(std::move(h), id.value_);
  }
  friend std::ostream& operator<<(std::ostream& os, TypedId id) { return os << id.value_; }

 private:
  Rep value_{};
};

// A Raft term. It is 0 before the first election.
using Term = TypedId<struct TermTag, uint64_t>;
// A position in the Raft log. The first entry has index 1, and 0 means "none".
using Index = TypedId<struct IndexTag, uint64_t>;
// The ID of a Raft member. 0 means "none".
using MemberId = TypedId<struct MemberIdTag, uint64_t>;
using ClusterId = TypedId<struct ClusterIdTag, uint64_t>;
// A main revision of the MVCC store. A new store is at revision 1, and -1 means "never compacted".
using Revision = TypedId<struct RevisionTag, int64_t>;
// The ID of a lease. 0 means "no lease".
using LeaseId = TypedId<struct LeaseIdTag, int64_t>;

// Formats an ID as in logs, member file names and HTTP: in lower-case hex without padding.
std::string HexId(uint64_t id);
inline std::string HexId(MemberId id) { return HexId(id.value()); }
inline std::string HexId(ClusterId id) { return HexId(id.value()); }

}  // namespace kvorum

template <typename Tag, typename Rep>
struct std::hash<kvorum::TypedId<Tag, Rep>> {
  size_t operator()(kvorum::TypedId<Tag, Rep> id) const noexcept {
    return std::hash<Rep>()(id.value());
  }
};

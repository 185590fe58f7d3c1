#include "cmd/kvorumctl/console/request_table.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

namespace kvorum::ctl::console {
namespace {

using Entries = std::vector<std::shared_ptr<RequestTable::Entry>>;

bool IsCancelled(RequestTable::Entry& entry) {
  bool aborted = false;
  const Cancellation::Hook hook(&entry.cancellation, [&aborted] { aborted = true; });
  return aborted;
}

TEST(RequestTableTest, FullLaneLeavesCapacityForOthers) {
  RequestTable table;
  Entries held;
  while (auto entry = table.Admit("stalled", "")) held.push_back(entry);
  EXPECT_EQ(held.size(), RequestTable::kMaxRequestsPerLane);
  EXPECT_NE(table.Admit("healthy", ""), nullptr);
  held.pop_back();
  EXPECT_NE(table.Admit("stalled", ""), nullptr);
}

TEST(RequestTableTest, LimitsAllLanesTogether) {
  RequestTable table;
  Entries held;
  while (auto entry = table.Admit(std::to_string(held.size()), "")) held.push_back(entry);
  EXPECT_EQ(held.size(), RequestTable::kMaxRequests);
}

TEST(RequestTableTest, CancelsOneSessionOrAll) {
  RequestTable table;
  const Entries held = {table.Admit("lane", "a"), table.Admit("lane", "b")};
  int aborts = 0;
  {
    const Cancellation::Hook hook(&held[0]->cancellation, [&aborts] { ++aborts; });
    EXPECT_EQ(aborts, 0);
    table.CancelSession("a");
    EXPECT_FALSE(IsCancelled(*held[1]));
    table.CancelAll();
  }
  EXPECT_EQ(aborts, 1);
  EXPECT_TRUE(IsCancelled(*held[1]));
}

}  // namespace
}  // namespace kvorum::ctl::console

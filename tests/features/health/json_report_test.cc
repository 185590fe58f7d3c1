#include "features/health/json_report.h"

#include <gtest/gtest.h>

#include "tests/features/health/views.h"

namespace kvorum::health {
namespace {

TEST(JsonReportTest, AHealthyCluster) {
  const ClusterView view = HealthyView(1);
  EXPECT_EQ(StatusJson(view, {}),
            R"({"clusterID":"c1","health":"healthy","backup":null,)"
            R"("members":[{"id":"a1","name":"m1",)"
            R"("role":"leader","isLearner":false,"peerURLs":["http://m1:2380"],)"
            R"("clientURLs":["http://m1:2379"],"alarms":[],"status":{"endpoint":"http://m1:2379",)"
            R"("program":"kvorum","etcdVersion":"3.7.4","kvorumVersion":"1.2.3","leader":"a1",)"
            R"("raftTerm":2,"raftIndex":10000,"raftAppliedIndex":10000,"lag":0,"dbSize":20000000,)"
            R"("dbSizeInUse":10000000,"dbSizeQuota":2000000000,"diskFree":50000000000,)"
            R"("certificates":[],"backup":null,"leaderPriority":1}}],"findings":[]})"
            "\n");
}

}  // namespace
}  // namespace kvorum::health

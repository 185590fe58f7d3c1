#include "api/listener/port_mux.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <string>
#include <vector>

#include "tests/api/http/raw_client.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::api {
namespace {

TEST(PortMuxLoopsTest, AssignsAConnectionToTheLoopWithTheFewest) {
  EventLoops loops(3);
  PortMux mux(&loops);
  ASSERT_OK(mux.Open("http://127.0.0.1:0"));
  std::array<std::atomic<size_t>, 3> connections = {4, 0, 2};
  std::vector<PortMux::Sinks> sinks(loops.size());
  for (size_t i = 0; i < loops.size(); ++i) {
    sinks[i].connections = [&connections, i] { return connections[i].load(); };
    sinks[i].grpc = [&connections, i](int fd, const std::string&) {
      ++connections[i];
      close(fd);
    };
  }
  loops.Start();
  mux.Start(std::move(sinks));
  for (int i = 0; i < 9; ++i) {
    RawClient client = RawClient::Connect(mux.addresses().front());
    client.Send("PRI");
    client.ReadAll();
    loops.RunOnEach([](size_t) {});  // The connection no longer counts as pending.
  }
  mux.Stop();
  loops.Finish();
  for (const std::atomic<size_t>& count : connections) EXPECT_EQ(count, 5u);
}

}  // namespace
}  // namespace kvorum::api

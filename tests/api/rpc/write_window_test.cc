// Runs the window and its budget against a model of the write path, in simulated time.

#include "api/rpc/write_window.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <utility>
#include <vector>

#include "api/transport/call_context.h"

namespace kvorum::api {
namespace {

// A write passes a CPU or link, a disk with group commit, and a round trip. Times are in seconds.
struct ModelPipeline {
  double bytes_per_second = 70e6;
  double sync = 0.001;
  double disk_bytes_per_second = 500e6;
  double round_trip = 0.0005;
  double stall = 0;  // One sync in 200 takes this much longer.
};

class WritePathModel {
 public:
  struct Write {
    explicit Write(const ClientIdentity* client) : reservation(client) {}
    ResponseBudget::Reservation reservation;
    double sent = 0;
    bool urgent = false;
    bool over = false;
    std::optional<std::list<std::shared_ptr<Write>>::iterator> place;  // Set while it waits.
  };
  struct Client {
    double Latency(size_t percentile) {
      std::ranges::sort(latencies);
      return latencies.at(latencies.size() * percentile / 100);
    }
    double writes() const { return static_cast<double>(latencies.size()); }

    ClientIdentity identity;
    size_t member = 0;
    int64_t bytes = 0;
    double interval = 0;  // If it is 0, each response causes the next write.
    double timeout = 0;   // If it is 0, there is no deadline.
    std::list<std::shared_ptr<Write>> waiting;
    std::vector<double> latencies;
    int delayed = 0;
    int failed = 0;
  };

  explicit WritePathModel(const ModelPipeline& pipeline, bool fair = true)
      : pipeline(pipeline), fair_(fair) {
    if (!fair) members_[0].budget.SetWindow(INT64_MAX);
  }

  Client& Add(int writes, int64_t bytes, size_t member = 0, double interval = 0,
              double timeout = 0) {
    Client& client = clients_.emplace_back();
    client.member = member;
    client.bytes = bytes;
    client.interval = interval;
    client.timeout = timeout;
    while (writes-- > 0) Send(client);
    return client;
  }
  Client& AddScheduled(double per_second, int64_t bytes, double timeout) {
    return Add(1, bytes, 0, 1 / per_second, timeout);
  }
  Client& AddLight(size_t member) { return Add(1, 1300, member, 0.02); }

  // Discards the earlier latencies.
  void Run(double seconds) {
    for (Client& client : clients_) client.latencies.clear();
    for (const double end = now_ + seconds; now_ < end;) {
      const auto event = events_.extract(events_.begin());
      now_ = event.key();
      event.mapped()();
      ProposeGranted();
    }
  }

  ModelPipeline pipeline;

 private:
  struct Member {
    ResponseBudget budget{32 << 20};
    WriteWindow window{&budget};
  };

  static TimePoint At(double seconds) {
    return TimePoint(Duration(static_cast<int64_t>(seconds * 1e9)));
  }

  void Send(Client& client) {
    const auto write = std::make_shared<Write>(&client.identity);
    write->sent = now_;
    if (write->reservation.Request(&members_[client.member].budget, client.bytes)) {
      Propose(client, write);
    } else {
      ++client.delayed;
      write->place = client.waiting.insert(client.waiting.end(), write);
      Wait(client, write);
    }
    if (client.interval > 0) events_.emplace(now_ + client.interval, [&] { Send(client); });
    if (client.timeout == 0) return;
    events_.emplace(now_ + client.timeout, [this, &client, write] {
      if (write->over) return;
      ++client.failed;
      Finish(client, *write);
    });
  }
  // This follows Admission::WaitForGrant.
  void Wait(Client& client, const std::shared_ptr<Write>& write) {
    double until = now_ + 0.25;
    if (client.timeout > 0 && !write->urgent) {
      const TimePoint urgent_at = members_[client.member].window.UrgentAt(
          At(write->sent), At(write->sent + client.timeout));
      const double left = std::chrono::duration<double>(urgent_at - At(now_)).count();
      if (left > 1e-6) {
        until = std::min(until, now_ + left);
      } else {
        write->urgent = true;
        write->reservation.MakeUrgent();
        client.waiting.splice(client.waiting.begin(), client.waiting, *write->place);
        ProposeGranted();
      }
    }
    events_.emplace(until, [this, &client, write] {
      if (!write->place) return;
      write->reservation.WriteOffIfStuck();
      if (!write->reservation.granted()) Wait(client, write);
    });
  }
  void ProposeGranted() {
    for (Client& client : clients_) {
      while (!client.waiting.empty() && client.waiting.front()->reservation.granted()) {
        client.waiting.front()->place.reset();
        Propose(client, client.waiting.front());
        client.waiting.pop_front();
      }
    }
  }
  void Finish(Client& client, Write& write) {
    write.over = true;
    write.reservation.Release();
    if (write.place) client.waiting.erase(*std::exchange(write.place, std::nullopt));
    ProposeGranted();
    if (client.interval == 0) Send(client);
  }
  // A write that times out after its proposal still occupies the pipeline.
  void Propose(Client& client, const std::shared_ptr<Write>& write) {
    const auto apply = [this, &client, write, proposed = At(now_)] {
      if (write->over) return;
      if (fair_) members_[client.member].window.OnApplied(write->reservation, proposed, At(now_));
      client.latencies.push_back(now_ - write->sent);
      Finish(client, *write);
    };
    const auto bytes = static_cast<double>(client.bytes);
    busy_until_ = std::max(busy_until_, now_) + bytes / pipeline.bytes_per_second;
    events_.emplace(busy_until_, [this, apply, bytes] {
      unsynced_.emplace_back(apply);
      unsynced_bytes_ += bytes;
      if (!syncing_) Sync();
    });
  }
  void Sync() {
    syncing_ = !unsynced_.empty();
    if (!syncing_) return;
    const double jitter = 0.75 + static_cast<double>(random_() % 100) / 200;
    const double end = now_ + pipeline.sync * jitter + (random_() % 200 == 0 ? pipeline.stall : 0) +
                       std::exchange(unsynced_bytes_, 0) / pipeline.disk_bytes_per_second;
    for (const auto& apply : unsynced_) events_.emplace(end + pipeline.round_trip, apply);
    unsynced_.clear();
    events_.emplace(end, [this] { Sync(); });
  }

  const bool fair_;
  Member members_[2];
  std::deque<Client> clients_;
  std::multimap<double, std::function<void()>> events_;
  std::vector<std::function<void()>> unsynced_;
  std::minstd_rand random_;
  double now_ = 0;
  double busy_until_ = 0;
  double unsynced_bytes_ = 0;
  bool syncing_ = false;
};

TEST(WriteWindowTest, AFloodBarelyDelaysTheLightClientsOfAnyMember) {
  const struct {
    ModelPipeline pipeline;
    int writes;
    int64_t bytes;
    double median;
  } cases[] = {{{}, 2000, 13000, 0.04},
               {{}, 64, 1000000, 0.07},
               {{.stall = 0.1}, 2000, 13000, 0.04},
               {{.bytes_per_second = 5e6}, 2000, 13000, 0.5}};
  for (const auto& c : cases) {
    for (const bool fair : {true, false}) {
      WritePathModel model(c.pipeline, fair);
      model.Add(c.writes, c.bytes);
      auto& local = model.AddLight(0);
      auto& remote = model.AddLight(1);
      model.Run(200e6 / c.pipeline.bytes_per_second);
      const double median = std::max(local.Latency(50), remote.Latency(50));
      EXPECT_TRUE(fair ? median < c.median : median > 1.5 * c.median)
          << &c - cases << ": " << median;
      EXPECT_EQ(local.delayed, 0);
    }
  }
}

TEST(WriteWindowTest, ALoneClientKeepsItsThroughput) {
  const ModelPipeline pipelines[] = {{},
                                     {.stall = 0.03},
                                     {.sync = 0.01, .disk_bytes_per_second = 60e6},
                                     {.bytes_per_second = 20e6, .sync = 0.1},
                                     {.round_trip = 0.04},
                                     {.bytes_per_second = 5e6, .round_trip = 0.04}};
  for (const ModelPipeline& pipeline : pipelines) {
    for (const int64_t bytes : {13000, 1000000}) {
      const auto writes = [&](bool fair) {
        WritePathModel model(pipeline, fair);
        auto& client = model.Add(2000, bytes);
        model.Run(1);
        model.Run(400e6 / pipeline.bytes_per_second);
        return client.writes();
      };
      // If the disk is the bottleneck, only a long queue would amortize its syncs.
      const double least = pipeline.disk_bytes_per_second < pipeline.bytes_per_second ? 0.7 : 0.9;
      EXPECT_GT(writes(true) / writes(false), least) << &pipeline - pipelines << ", " << bytes;
    }
  }
}

TEST(WriteWindowTest, FollowsDisksThatSlowDownAndRecoverDuringAFlood) {
  WritePathModel model({});
  auto& flood = model.Add(2000, 13000);
  auto& light = model.AddLight(1);
  model.Run(3);
  const double healthy = flood.writes();
  model.pipeline.sync = 0.1;
  model.Run(3);
  model.Run(3);
  EXPECT_GT(flood.writes(), 0.9 * healthy);
  model.pipeline = {};
  model.Run(15);
  model.Run(3);
  EXPECT_LT(light.Latency(50), 0.04);
}

TEST(WriteWindowTest, AScheduledLoadMeetsItsDeadlinesWhileTheDisksChange) {
  const struct {
    double per_second;
    int64_t bytes;
    double timeout;
    double sync;
  } cases[] = {{200, 5000, 2, 0.5},   {200, 5000, 2, 0.4},   {400, 5000, 2, 0.3},
               {400, 5000, 2, 0.75},  {1000, 13000, 2, 0.5}, {1000, 13000, 0.5, 0.07},
               {400, 13000, 5, 1.65}, {10, 1000000, 2, 0.3}};
  for (const auto& c : cases) {
    WritePathModel model({});
    auto& client = model.AddScheduled(c.per_second, c.bytes, c.timeout);
    for (const double sync : {0.001, c.sync, c.sync / 5, c.sync, 0.001}) {
      model.pipeline.sync = sync;
      model.Run(12);
    }
    EXPECT_EQ(client.failed, 0) << &c - cases;
    EXPECT_LT(client.Latency(50), 0.02) << &c - cases;
  }
}

TEST(WriteWindowTest, AScheduledLoadWithoutDeadlinesKeepsUpWithSlowerDisks) {
  WritePathModel model({});
  auto& client = model.AddScheduled(1000, 13000, 0);
  model.Run(1);
  model.pipeline.sync = 0.1;
  model.Run(20);
  EXPECT_LT(client.Latency(50), 0.3);
  EXPECT_LT(client.Latency(99), 1);
}

TEST(WriteWindowTest, AnOverloadWithDeadlinesKeepsItsThroughput) {
  WritePathModel model({.bytes_per_second = 40e6});
  auto& client = model.AddScheduled(5000, 13000, 2);
  model.Run(6);
  model.Run(2);
  EXPECT_GT(client.writes() * 13000, 0.9 * 2 * 40e6);
}

TEST(WriteWindowTest, AFloodWithDistantDeadlinesStaysInFrontOfRaftAfterAStall) {
  WritePathModel model({});
  auto& flood = model.Add(2000, 13000, 0, 0, 2);
  auto& light = model.AddLight(1);
  for (const double sync : {0.001, 0.3}) {
    model.pipeline.sync = sync;
    model.Run(1);
  }
  model.pipeline = {};
  model.Run(15);
  model.Run(2);
  EXPECT_EQ(flood.failed, 0);
  EXPECT_LT(light.Latency(50), 0.04);
}

// The flood would queue for 370 ms. Its connections' guarantees alone are a quarter of that.
TEST(WriteWindowTest, AHundredFloodingConnectionsShareTheWindow) {
  WritePathModel model({});
  auto& light = model.AddLight(1);
  for (int i = 0; i < 100; ++i) model.Add(20, 13000);
  model.Run(12);
  model.Run(5);
  EXPECT_LT(light.Latency(50), 0.27);
}

TEST(WriteWindowTest, TwoFloodsGetTheSameThroughput) {
  WritePathModel model({});
  auto& deep = model.Add(2000, 13000);
  auto& shallow = model.Add(200, 13000);
  auto& light = model.AddLight(1);
  model.Run(5);
  EXPECT_NEAR(deep.writes() / shallow.writes(), 1, 0.1);
  EXPECT_LT(light.Latency(50), 0.04);
}

TEST(WriteWindowTest, ManyClientsWithFewWritesNeverWait) {
  WritePathModel model({.bytes_per_second = 10e6});
  auto& first = model.Add(10, 1300);
  for (int i = 1; i < 100; ++i) model.Add(10, 1300);
  model.Run(3);
  EXPECT_EQ(first.delayed, 0);
}

TEST(WriteWindowTest, SteadyTrafficNeverWaitsWhenTheDisksSlowDown) {
  WritePathModel model({});
  auto& client = model.AddScheduled(600, 5000, 5);
  model.Run(5);
  model.pipeline.sync = 0.1;
  model.Run(40);
  EXPECT_EQ(client.delayed, 0);
}

TEST(WriteWindowTest, SlowWritesAreNotWrittenOff) {
  ResponseBudget budget(32 << 20);
  const ClientIdentity client;
  ResponseBudget::Reservation first(&client), second(&client), next(&client);
  for (auto* write : {&first, &second}) write->Request(&budget, 100000);
  budget.SetWindow(100000);
  next.Request(&budget, 100000);
  next.WriteOffIfStuck();
  first.Release();
  next.WriteOffIfStuck();
  EXPECT_FALSE(next.granted());
}

TEST(WriteWindowTest, LostWritesAreWrittenOffOnce) {
  ResponseBudget budget(32 << 20);
  budget.SetWindow(100000);
  const ClientIdentity client;
  ResponseBudget::Reservation lost(&client), next(&client), last(&client);
  for (auto* write : {&lost, &next, &last}) write->Request(&budget, 100000);
  for (auto* write : {&last, &last, &next}) write->WriteOffIfStuck();
  EXPECT_FALSE(next.granted());
  next.WriteOffIfStuck();
  EXPECT_TRUE(next.granted());
  lost.Release();
  EXPECT_FALSE(last.granted());
  next.Release();
  EXPECT_TRUE(last.granted());
  EXPECT_EQ(last.bytes_ahead(), 0);
}

}  // namespace
}  // namespace kvorum::api

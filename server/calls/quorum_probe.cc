#include "server/calls/quorum_probe.h"

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <memory>
#include <set>
#include <utility>

#include "base/strings.h"
#include "server/conditions.h"
#include "server/peer/topics.h"

namespace kvorum::server {
namespace {

constexpr Duration kQuorumProbeRetryInterval = std::chrono::milliseconds(100);

class RunningQuorumProbe : public std::enable_shared_from_this<RunningQuorumProbe> {
 public:
  RunningQuorumProbe(PeerSource& source, DelayedCalls& delayed, QuorumProbe probe,
                     QuorumProbeDone done)
      : source_(source), delayed_(delayed), probe_(std::move(probe)), done_(std::move(done)) {}

  void Start() {
    delayed_.After(probe_.timeout, [self = shared_from_this()] { self->Finish(false); });
    for (const MemberInfo& member : probe_.peers) Request(&member, peer::Topic::kReport);
  }

 private:
  void Request(const MemberInfo* member, peer::Topic topic) {
    if (finished_ || delayed_.closed()) return;
    source_.Fetch(member->peer_urls, topic, probe_.timeout,
                  [self = shared_from_this(), member, topic](const StatusOr<std::string>& json) {
                    self->OnResponse(member, topic, json);
                  });
  }

  void OnResponse(const MemberInfo* member, peer::Topic topic, const StatusOr<std::string>& json) {
    if (finished_) return;
    if (topic == peer::Topic::kReport) {
      const StatusOr<peer::Report> report = peer::ParseReport(json);
      // etcd has no reports, and a proxy may forward only etcd's paths.
      if (!report.ok()) return Request(member, peer::Topic::kVersion);
      if (report->id == member->id && report->fault != ConditionName(ConditionType::kDiskStalled) &&
          report->fault != ConditionName(ConditionType::kDirectoryLost) &&
          report->fault != kWithholdsAcksFault) {
        return Count(member->id);
      }
    } else if (peer::ParseVersionTopic(json).ok()) {
      return Count(member->id);
    }
    delayed_.After(kQuorumProbeRetryInterval, [self = shared_from_this(), member] {
      self->Request(member, peer::Topic::kReport);
    });
  }

  void Count(MemberId id) {
    {
      absl::MutexLock lock(&mutex_);
      responded_.insert(id);
      if (responded_.size() < probe_.needed) return;
    }
    Finish(true);
  }

  void Finish(bool responded) {
    if (finished_.exchange(true)) return;
    std::vector<std::string> silent;
    {
      absl::MutexLock lock(&mutex_);
      for (const MemberInfo& member : probe_.peers) {
        if (!responded_.contains(member.id)) silent.push_back(HexId(member.id));
      }
    }
    done_(responded, silent);
  }

  PeerSource& source_;
  DelayedCalls& delayed_;
  const QuorumProbe probe_;
  const QuorumProbeDone done_;
  std::atomic<bool> finished_ = false;
  absl::Mutex mutex_;
  std::set<MemberId> responded_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

void ProbeQuorum(PeerSource& source, DelayedCalls& delayed, QuorumProbe probe,
                 QuorumProbeDone done) {
  std::make_shared<RunningQuorumProbe>(source, delayed, std::move(probe), std::move(done))->Start();
}

}  // namespace kvorum::server

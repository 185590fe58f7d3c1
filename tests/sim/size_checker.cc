#include "tests/sim/size_checker.h"

#include <memory>
#include <utility>

#include "base/strings.h"
#include "server/state/replicated_state.h"

namespace kvorum::sim {
namespace {

class SizeChecker final : public server::Extension, public server::ApplyObserver {
 public:
  SizeChecker(const server::Membership* membership, uint64_t size, Scheduler* scheduler)
      : membership_(*membership), size_(size), scheduler_(*scheduler), voters_(CountVoters()) {}

  void OnSnapshot(Index, Term) override { voters_ = CountVoters(); }

  void OnConfChange(const raftpb::ConfChange& change, server::Error) override {
    const uint64_t before = std::exchange(voters_, CountVoters());
    const bool too_few = voters_ < before && voters_ < size_ && !change.context().empty();
    if (too_few || voters_ > size_ + 1) {
      scheduler_.Fail(StrCat("cluster size: the change of member ", HexId(change.node_id()),
                             " leads to ", voters_, " voters, but the size is ", size_));
    }
  }

 private:
  uint64_t CountVoters() const {
    return static_cast<uint64_t>(membership_.conf_state().voters_size());
  }

  const server::Membership& membership_;
  const uint64_t size_;
  Scheduler& scheduler_;
  uint64_t voters_;
};

}  // namespace

void AttachSizeChecker(const server::ExtensionHost& host, uint64_t size, Scheduler* scheduler) {
  host.extensions.Observe(&host.extensions.Add(
      std::make_unique<SizeChecker>(&host.state.membership(), size, scheduler)));
}

}  // namespace kvorum::sim

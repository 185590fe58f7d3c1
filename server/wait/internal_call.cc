#include "server/wait/internal_call.h"

namespace kvorum::server {
namespace {

struct InternalProposal final : ProposalWaiter {
  InternalProposal(Resumer& resumer, OnDone on_done)
      : ProposalWaiter(resumer), done(std::move(on_done)) {}
  const OnDone done;
};

struct InternalWait final : Waiter {
  InternalWait(Resumer& resumer, OnDone on_done) : Waiter(resumer), done(std::move(on_done)) {}
  const OnDone done;
};

// All waiters of one resumer are of one type.
template <typename Call>
class CallResumer : public Resumer {
 public:
  void Resume(std::span<Waiter* const> batch) override {
    for (Waiter* const waiter : batch) {
      Call* const call = static_cast<Call*>(waiter);
      call->done(call->error);
      delete call;
    }
  }
  static CallResumer& Instance() {
    static CallResumer* const instance = new CallResumer;
    return *instance;
  }
};

}  // namespace

ProposalWaiter* NewInternalProposal(OnDone done) {
  return new InternalProposal(CallResumer<InternalProposal>::Instance(), std::move(done));
}

bool IsInternalProposal(const ProposalWaiter& waiter) {
  return &waiter.resumer() == &CallResumer<InternalProposal>::Instance();
}

Waiter* NewInternalWait(OnDone done) {
  return new InternalWait(CallResumer<InternalWait>::Instance(), std::move(done));
}

}  // namespace kvorum::server

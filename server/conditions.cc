#include "server/conditions.h"

namespace kvorum::server {

void Conditions::Raise(Condition condition) {
  const auto key = std::pair(condition.type, condition.subject);
  absl::MutexLock lock(&mutex_);
  active_.insert_or_assign(key, std::move(condition));
}

void Conditions::Clear(ConditionType type, const std::string& subject) {
  absl::MutexLock lock(&mutex_);
  active_.erase({type, subject});
}

std::vector<Condition> Conditions::Active() const {
  absl::MutexLock lock(&mutex_);
  std::vector<Condition> conditions;
  conditions.reserve(active_.size());
  for (const auto& [key, condition] : active_) conditions.push_back(condition);
  return conditions;
}

}  // namespace kvorum::server

#include "base/failpoint/failpoint_registry.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/go/go_quote.h"
#include "base/start_thread.h"
#include "base/strings.h"

namespace kvorum::failpoint {
namespace {

struct Registry {
  absl::Mutex mutex;
  std::map<std::string, std::unique_ptr<Point>, std::less<>> points ABSL_GUARDED_BY(mutex);
};

// Points are registered before main().
Registry& All() {
  static auto* const registry = new Registry;
  return *registry;
}

StatusOr<Point*> FindPoint(std::string_view name) {
  Registry& registry = All();
  absl::MutexLock lock(&registry.mutex);
  const auto found = registry.points.find(name);
  if (found == registry.points.end()) {
    return absl::NotFoundError("failpoint: failpoint does not exist");
  }
  return found->second.get();
}

Status IsOff() { return absl::FailedPreconditionError("failpoint: failpoint is disabled"); }

}  // namespace

std::shared_ptr<Terms> Point::terms() const {
  absl::MutexLock lock(&mutex_);
  return terms_;
}

void Point::Enable(std::shared_ptr<Terms> terms) {
  absl::MutexLock lock(&mutex_);
  terms_ = std::move(terms);
  is_on_.store(true, std::memory_order_release);
}

Point& Register(std::string_view name) {
  Registry& registry = All();
  absl::MutexLock lock(&registry.mutex);
  std::unique_ptr<Point>& point = registry.points[std::string(name)];
  if (point == nullptr) point = std::make_unique<Point>();
  return *point;
}

std::optional<std::string> PassForText(Point& point) {
  std::optional<Value> value = point.Pass();
  if (!value || !std::holds_alternative<std::string>(*value)) return std::nullopt;
  return std::get<std::string>(*std::move(value));
}

void PassAside(Point& point, const std::function<void()>& next) {
  if (!point.is_on()) return next();
  auto thread = StartThread("failpoint", [&point, next] {
    point.Pass();
    next();
  });
  if (thread.ok()) return thread->detach();
  next();
}

Status EnableAll(std::string_view list) {
  std::vector<std::pair<std::string_view, std::string_view>> all;
  while (!list.empty()) {
    const std::string_view one = list.substr(0, list.find(';'));
    list.remove_prefix(std::min(one.size() + 1, list.size()));
    if (one.empty()) continue;
    const size_t equals = one.find('=');
    if (equals == std::string_view::npos || equals != one.rfind('=')) {
      return absl::InvalidArgumentError(StrCat("bad failpoint ", GoQuote(one)));
    }
    all.emplace_back(one.substr(0, equals), one.substr(equals + 1));
  }
  for (const auto& [name, terms] : all) RETURN_IF_ERROR(Enable(name, terms));
  return absl::OkStatus();
}

Status Enable(std::string_view name, std::string_view terms) {
  ASSIGN_OR_RETURN(Point* const point, FindPoint(name));
  ASSIGN_OR_RETURN(std::shared_ptr<Terms> parsed, Terms::Parse(name, terms));
  point->Enable(std::move(parsed));
  return absl::OkStatus();
}

Status Disable(std::string_view name) {
  ASSIGN_OR_RETURN(Point* const point, FindPoint(name));
  if (!point->is_on()) return IsOff();
  point->Disable();
  return absl::OkStatus();
}

StatusOr<std::shared_ptr<Terms>> Find(std::string_view name) {
  ASSIGN_OR_RETURN(const Point* const point, FindPoint(name));
  if (!point->is_on()) return IsOff();
  return point->terms();
}

bool AnyOn() {
  Registry& registry = All();
  absl::MutexLock lock(&registry.mutex);
  return std::ranges::any_of(registry.points, [](const auto& one) { return one.second->is_on(); });
}

std::vector<std::string> Names() {
  Registry& registry = All();
  absl::MutexLock lock(&registry.mutex);
  std::vector<std::string> names;
  names.reserve(registry.points.size());
  for (const auto& [name, point] : registry.points) names.push_back(name);
  return names;
}

}  // namespace kvorum::failpoint

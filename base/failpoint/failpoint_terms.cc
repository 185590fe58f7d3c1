#include "base/failpoint/failpoint_terms.h"

#include <absl/strings/numbers.h>
#include <spawn.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <thread>
#include <utility>

#include "base/go/go_duration.h"
#include "base/log/log_setup.h"

namespace kvorum::failpoint {
namespace {

constexpr int kPanicExitCode = 2;  // The exit code of a Go panic.
constexpr Duration kDebuggerTimeout = std::chrono::seconds(3);

// ---- Parsing: each function consumes a prefix of *text ----

bool Take(std::string_view* text, std::string_view part) {
  if (!text->starts_with(part)) return false;
  text->remove_prefix(part.size());
  return true;
}

std::string TakeUntil(std::string_view* text, std::string_view ends) {
  const size_t end = std::min(text->find_first_of(ends), text->size());
  std::string taken(text->substr(0, end));
  text->remove_prefix(end);
  return taken;
}

bool TakeModifiers(std::string_view* text, std::vector<Modifier>* modifiers) {
  while (!text->empty() && text->front() >= '0' && text->front() <= '9') {
    const std::string number = TakeUntil(text, "*%");
    Modifier& modifier = modifiers->emplace_back();
    if (Take(text, "*")) {
      if (!absl::SimpleAtoi(number, &modifier.passes_left)) return false;
    } else if (!Take(text, "%") || !absl::SimpleAtod(number, &modifier.percentage.emplace())) {
      return false;
    }
  }
  return true;
}

bool TakeAction(std::string_view* text, Action* action) {
  constexpr std::pair<std::string_view, Action> kActions[] = {
      {"off", Action::kOff},     {"return", Action::kReturn}, {"sleep", Action::kSleep},
      {"panic", Action::kPanic}, {"print", Action::kPrint},   {"break", Action::kBreak}};
  for (const auto& [name, known] : kActions) {
    if (!Take(text, name)) continue;
    *action = known;
    return true;
  }
  return false;
}

bool TakeValue(std::string_view* text, Value* value) {
  if (!Take(text, "(")) return true;
  if (Take(text, "\"")) {
    *value = TakeUntil(text, "\"\\");
    return Take(text, "\")");
  }
  const std::string word = TakeUntil(text, ")");
  int64_t number = 0;
  if (word == "true" || word == "false") {
    *value = word == "true";
  } else if (absl::SimpleAtoi(word, &number)) {
    *value = number;
  } else if (!word.empty()) {
    return false;
  }
  return Take(text, ")");
}

// Returns false if `value` is not a duration.
bool ToDuration(const Value& value, Duration* duration) {
  if (const auto* const ms = std::get_if<int64_t>(&value)) {
    *duration = std::chrono::milliseconds(*ms);
    return true;
  }
  const auto* const text = std::get_if<std::string>(&value);
  if (text == nullptr) return false;
  const StatusOr<Duration> parsed = ParseGoDuration(*text);
  if (parsed.ok()) *duration = *parsed;
  return parsed.ok();
}

bool TakeTerm(std::string_view* text, Term* term) {
  return TakeModifiers(text, &term->modifiers) && TakeAction(text, &term->action) &&
         TakeValue(text, &term->value) &&
         (term->action != Action::kSleep || ToDuration(term->value, &term->sleep));
}

// ---- Actions ----

struct PanicGate {
  bool is_open() const ABSL_SHARED_LOCKS_REQUIRED(mutex) { return holders == 0; }

  absl::Mutex mutex;
  int holders ABSL_GUARDED_BY(mutex) = 0;
};

PanicGate& Gate() {
  static auto* const gate = new PanicGate;
  return *gate;
}

[[noreturn]] void Panic(const std::string& why) {
  PanicGate& gate = Gate();
  gate.mutex.LockWhen(absl::Condition(&gate, &PanicGate::is_open));
  log::Flush();  // Writes the earlier log lines first.
  std::fprintf(stderr, "panic: failpoint panic: %s\n", why.c_str());
  std::_Exit(kPanicExitCode);
}

void StartDebugger(const std::string& name) {
  const std::string pid = std::to_string(getpid());
  const char* const arguments[] = {"gdb", "-p", pid.c_str(), nullptr};
  pid_t debugger = 0;
  if (posix_spawnp(&debugger, arguments[0], nullptr, nullptr, const_cast<char* const*>(arguments),
                   environ) != 0) {
    std::fprintf(stderr, "failpoint: cannot start gdb for the break action at %s\n", name.c_str());
    return;
  }
  prctl(PR_SET_PTRACER, debugger);
  std::this_thread::sleep_for(kDebuggerTimeout);
}

}  // namespace

std::shared_ptr<const void> HoldUpPanics() {
  PanicGate& gate = Gate();
  absl::MutexLock lock(&gate.mutex);
  ++gate.holders;
  return std::shared_ptr<const void>(&gate, [&gate](const void*) {
    absl::MutexLock unlocking(&gate.mutex);
    --gate.holders;
  });
}

StatusOr<std::shared_ptr<Terms>> Terms::Parse(std::string_view name, std::string_view text) {
  std::vector<Term> terms;
  std::string_view rest = text;
  do {
    if (!TakeTerm(&rest, &terms.emplace_back())) break;
    if (rest.empty()) return std::make_shared<Terms>(name, text, std::move(terms));
  } while (Take(&rest, "->"));
  return absl::InvalidArgumentError("failpoint: could not parse terms");
}

Terms::Terms(std::string_view name, std::string_view text, std::vector<Term> terms)
    : name_(name), text_(text), terms_(std::move(terms)), random_(NewSystemRandom()) {}

std::optional<Value> Terms::Pass() {
  absl::MutexLock lock(&mutex_);
  for (Term& term : terms_) {
    if (!Agree(term.modifiers)) continue;
    count_.fetch_add(1, std::memory_order_relaxed);
    return Act(term);
  }
  return std::nullopt;
}

bool Terms::Agree(std::vector<Modifier>& modifiers) {
  constexpr uint64_t kParts = 1'000'000;
  for (Modifier& modifier : modifiers) {
    if (modifier.percentage) {
      const double drawn = static_cast<double>(random_->Uniform(kParts)) / kParts;
      if (drawn >= *modifier.percentage / 100) return false;
    } else if (modifier.passes_left == 0) {
      return false;
    } else {
      --modifier.passes_left;
    }
  }
  return true;
}

std::optional<Value> Terms::Act(const Term& term) const {
  const auto* const text = std::get_if<std::string>(&term.value);
  switch (term.action) {
    case Action::kOff:
      break;
    case Action::kReturn:
      return term.value;
    case Action::kSleep:
      std::this_thread::sleep_for(term.sleep);
      break;
    case Action::kPanic:
      Panic(text != nullptr ? *text : name_);
    case Action::kPrint:
      std::printf("failpoint print: %s\n", name_.c_str());
      std::fflush(stdout);
      break;
    case Action::kBreak:
      StartDebugger(name_);
      break;
  }
  return std::nullopt;
}

}  // namespace kvorum::failpoint

#pragma once
// Doubts about kvorum's own settings: values that are valid, but probably do not do what their
// author meant. They keep their meaning, so that an upgrade cannot stop a member, and are reported
// in the server log, by --check-config and by --preflight. Those that leave a protection without
// effect also appear in `kvorumctl status`, a metric and an alert.

#include <string>
#include <vector>

#include "server/conditions.h"
#include "server/extension/extension.h"

namespace kvorum::health {

struct Doubt {
  std::string flag;
  std::string text;          // Sentences that give the cause and the remedy.
  bool ineffective = false;  // Set if a quota, the audit log or the backup does not do its job.
};
using Doubts = std::vector<Doubt>;

// Reports the doubts that are `ineffective`. The metric includes those that a feature raises later.
class IneffectiveSettings final : public server::Extension {
 public:
  IneffectiveSettings(const Doubts& doubts, server::Conditions& conditions);

  void CollectMetrics(metrics::Samples* samples) const override;

 private:
  const server::Conditions& conditions_;
};

}  // namespace kvorum::health

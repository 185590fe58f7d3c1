#pragma once
// Tells operators which CPU budget the server uses (base/threads/cpu_budget.h).

namespace kvorum {

// Logs the budget and its inputs, warns about an invalid GOMAXPROCS, and sets kvorum_cpu_budget.
void ReportCpuBudget();

}  // namespace kvorum

# The rules and the JSON report of `kvorumctl status`, which the web console shows too. Start with
# diagnosis.h.
kvorum_library(kvorum_diagnosis COLD
  SOURCES
    catalog.cc
    cluster_view.cc
    diagnosis.cc
    diagnosis_availability.cc
    diagnosis_backup.cc
    diagnosis_certificates.cc
    diagnosis_conditions.cc
    diagnosis_drill.cc
    diagnosis_placement.cc
    diagnosis_remedies.cc
    diagnosis_settings.cc
    diagnosis_space.cc
    json_report.cc
    refusal.cc
    responses.cc
  DEPS kvorum_base kvorum_proto absl::strings absl::time nlohmann_json::nlohmann_json)

set(precompiled_headers standard_headers)
kvorum_library(kvorum_flags COLD
  SOURCES
    audit_options.cc
    backup_options.cc
    config_file.cc
    config_settings.cc
    config_value.cc
    container_doubts.cc
    default_host.cc
    derived_memory_limit.cc
    doubt_rules.cc
    feature_gates.cc
    field.cc
    flag_table.cc
    flag_values.cc
    flag_warnings.cc
    flags.cc
    help.cc
    log_flags.cc
    make_config.cc
    passwords.cc
    prefix_quota_flag.cc
    removed_flags.cc
    report_settings.cc
    syntax/go_flag.cc
    syntax/stray_text.cc
    syntax/yaml.cc
    syntax/yaml_scalar.cc
    url_checks.cc
    validate.cc
  DEPS
    kvorum_base kvorum_build_info absl::strings Boost::headers nlohmann_json::nlohmann_json
    PkgConfig::PC_YAML)

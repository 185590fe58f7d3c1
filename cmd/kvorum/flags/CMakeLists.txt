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
    go_flag.cc
    help.cc
    log_flags.cc
    make_config.cc
    passwords.cc
    prefix_quota_flag.cc
    removed_flags.cc
    report_settings.cc
    stray_text.cc
    url_checks.cc
    validate.cc
    yaml.cc
    yaml_scalar.cc
  DEPS
    kvorum_base kvorum_build_info absl::strings Boost::headers nlohmann_json::nlohmann_json
    PkgConfig::PC_YAML)

# Members with a hand-moved disk, and the networks between them: what the scenario tests share.
kvorum_library(kvorum_raft_testing
  SOURCES
    describe.cc
    member.cc
    network.cc
    simulation.cc
    story.cc
    story_commands.cc
    story_step.cc
    transcript.cc
  DEPS kvorum_raft)

kvorum_test_program(raft_tests)
kvorum_test(raft_unit_test PROGRAM raft_tests
  SOURCES
    confchange/changer_test.cc
    confchange/exhaustive_test.cc
    log_test.cc
    log_unstable_test.cc
    quorum/exhaustive_test.cc
    quorum/quorum_test.cc
    read_only_test.cc
    storage_test.cc
    tracker/inflights_test.cc
    tracker/progress_test.cc
    tracker/tracker_test.cc
    types_test.cc
  DEPS kvorum_raft)
kvorum_test(raft_scenario_test PROGRAM raft_tests
  SOURCES
    early_commit_test.cc
    election_test.cc
    hostile_test.cc
    log_read_test.cc
    membership_test.cc
    raw_node_test.cc
    read_index_test.cc
    replication_test.cc
    snapshot_test.cc
    transfer_test.cc
  DEPS kvorum_raft_testing)
kvorum_test(raft_simulation_test PROGRAM raft_tests SLOW
  SOURCES simulation_test.cc
  DEPS kvorum_raft_testing)
kvorum_test(raft_transcript_test PROGRAM raft_tests
  SOURCES transcript_test.cc
  DEPS kvorum_raft_testing)
# Found when the test runs, so that a new story needs no new build.
target_compile_definitions(raft_tests PRIVATE
  KVORUM_TRANSCRIPTS="${CMAKE_CURRENT_SOURCE_DIR}/transcripts")

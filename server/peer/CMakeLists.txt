# The peer protocol. Start reading at transport.h.
kvorum_library(kvorum_server_peer
  SOURCES
    responses.cc
    codec.cc
    identity.cc
    message_queue.cc
    metrics.cc
    peer.cc
    peer_client.cc
    peer_context.cc
    peer_status.cc
    pipeline.cc
    prober.cc
    raft_routes.cc
    renewal_batcher.cc
    renewal_codec.cc
    renewal_receiver.cc
    routes.cc
    snapshot_receiver.cc
    snapshot_sender.cc
    stream_codec.cc
    stream_reader.cc
    stream_writer.cc
    transport.cc
  DEPS
    kvorum_server_member kvorum_server_http kvorum_raft kvorum_proto kvorum_base absl::strings
    absl::synchronization)

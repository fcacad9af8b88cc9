find_package(OpenSSL 3.0 REQUIRED COMPONENTS Crypto)

chainring_library(session
  LINK chainring_base chainring_protocol chainring_engine
  PRIVATE OpenSSL::Crypto
  SOURCES
    acl_commands.cc
    blocked_clients.cc
    client_commands.cc
    clients.cc
    commands.cc
    connection_commands.cc
    coordinator_link.cc
    debug_commands.cc
    handshake.cc
    info.cc
    latency_commands.cc
    listener_links.cc
    observing_commands.cc
    peer.cc
    peer_secrets.cc
    pieces.cc
    pubsub_commands.cc
    relay.cc
    request_batch.cc
    sender/dispatcher.cc
    sender/lane.cc
    sender/reader.cc
    sender/slot_queue.cc
    server_commands.cc
    session.cc
    session_blocking.cc
    session_limits.cc
    session_metrics.cc
    session_observing.cc
    session_shared.cc
    session_transactions.cc
    setting_overrides.cc
    statistics.cc
    subscriptions.cc
    tracking.cc
    tracking_commands.cc
    transaction.cc)

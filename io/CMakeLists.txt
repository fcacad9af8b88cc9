pkg_check_modules(URING REQUIRED IMPORTED_TARGET liburing)
find_package(spdlog REQUIRED)

chainring_library(io
  LINK chainring_base
  PRIVATE PkgConfig::URING spdlog::spdlog
  SOURCES
    block_pool.cc
    connection.cc
    directory_lock.cc
    host_cache.cc
    http_server.cc
    local_socket.cc
    logger.cc
    loop.cc
    network.cc
    network_ring.cc
    poller.cc
    read_buffer.cc
    real_clock.cc
    real_disk.cc
    resolver.cc
    signals.cc
    socket.cc
    socket_ring.cc)

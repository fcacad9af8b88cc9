# A whole cluster in one container: CHAINRING_REQUIREPASS=... docker compose up --build
# docs/operations/containers.md explains the settings.
services:
  chainring:
    build:
      context: .
      dockerfile: Containerfile
    environment:
      CHAINRING_REQUIREPASS: ${CHAINRING_REQUIREPASS:?set it to the password that clients will use}
      CHAINRING_STOP_WITHIN: "60"  # the same as stop_grace_period
    stop_grace_period: 60s
    ports:
      - 127.0.0.1:7379:7379  # clients
      - 127.0.0.1:8379:8379  # the dashboard and /metrics
    volumes:
      - data:/data  # the append-only logs need up to 4 GB with this mem_limit
    mem_limit: 2g  # the nodes derive their maxmemory from it
    healthcheck:
      test: [CMD, chainring, health, serving]
      interval: 5s
      timeout: 5s
      start_period: 5m
      retries: 3
    restart: unless-stopped
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]

volumes:
  data:

services:
  database:
    image: ${IMAGE}
    command: sh /app/database.sh
    stop_signal: SIGINT
    volumes: ["./app:/app:ro", "data:/data"]
    healthcheck:
      test: nc 127.0.0.1 5432 -e true
      interval: 1s
      retries: 300

  web:
    image: ${IMAGE}
    command: sh /app/web.sh
    environment: {VERSION: "${VERSION}", PGHOST: database, PGUSER: postgres}
    volumes: ["./app:/app:ro"]
    depends_on:
      database: {condition: service_healthy}
    healthcheck:
      test: nc 127.0.0.1 8000 -e true
      interval: 1s
      retries: 300
    deploy:
      labels: {io.skep.proxy.host: orders.home, io.skep.proxy.port: "8000"}

volumes:
  data:
    labels: {io.skep.volume: pinned}

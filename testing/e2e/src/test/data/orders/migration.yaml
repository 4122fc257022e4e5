services:
  # It fails while the new web service is healthy, and would acknowledge orders if any reached it.
  migrate:
    image: ${IMAGE}
    command: sh /app/migrate.sh
    environment: {PGHOST: database, PGUSER: postgres}
    volumes: ["./app:/app:ro"]
    depends_on:
      web: {condition: service_healthy}
    deploy:
      mode: replicated-job
      restart_policy: {condition: none}

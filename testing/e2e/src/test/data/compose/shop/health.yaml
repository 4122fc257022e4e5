services:
  web:
    healthcheck: &check {test: [CMD, app, healthy], interval: 1s, retries: 600}
    depends_on:
      db: {condition: service_healthy}
  db:
    healthcheck: *check

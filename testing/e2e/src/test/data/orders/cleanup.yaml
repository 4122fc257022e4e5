services:
  # A migration with a wrong condition: it succeeds, and deletes most orders.
  cleanup:
    image: ${IMAGE}
    command: psql -c 'DELETE FROM orders WHERE id > 3'
    environment: {PGHOST: database, PGUSER: postgres}
    depends_on:
      database: {condition: service_healthy}
    deploy:
      mode: replicated-job
      restart_policy: {condition: none}

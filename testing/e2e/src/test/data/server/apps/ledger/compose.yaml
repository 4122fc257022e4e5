services:
  db:
    image: postgres
    command: sh /database.sh
    restart: unless-stopped
    stop_signal: SIGINT
    volumes:
      - db:/data
      - ./database.sh:/database.sh:ro
    healthcheck:
      test: psql -h 127.0.0.1 -U postgres -c 'CREATE TABLE IF NOT EXISTS ledger (id integer)'
      interval: 3s
      retries: 100

  web:
    build: .
    init: true
    restart: unless-stopped
    environment: {PGHOST: db, PGUSER: postgres, PGCONNECT_TIMEOUT: 2, GREETING: "${GREETING}"}
    ports: ["8001:80"]
    networks: [default, proxy]
    depends_on:
      db: {condition: service_healthy}
    labels:
      - traefik.enable=true
      - traefik.http.routers.ledger.rule=Host(`ledger.test`)
      - traefik.http.services.ledger.loadbalancer.server.port=80

networks:
  proxy: {external: true}

volumes:
  db:

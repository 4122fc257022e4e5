services:
  db:
    image: ${IMAGES}/postgres:17
    restart: unless-stopped
    environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD: example, POSTGRES_DB: shop}
    healthcheck: {test: pg_isready -h 127.0.0.1 -U shop, interval: 2s, start_period: 2m, start_interval: 2s}
    volumes: ["database:/var/lib/postgresql/data"]
volumes:
  database:

# PostgreSQL at postgres.home:5432, on a local SSD. A failed update restores the old version with its data.
services:
  postgres:
    image: postgres:17.6
    environment:
      POSTGRES_USER: home
      POSTGRES_DB: home
      POSTGRES_PASSWORD_FILE: /run/secrets/password
    secrets: [password]
    ports: ["5432:5432"]
    volumes: [data:/var/lib/postgresql/data]
    healthcheck:
      test: pg_isready -h 127.0.0.1 -U home
      interval: 5s
      start_period: 2m
    deploy:
      placement:
        constraints: [node.labels.disk == ssd]
      labels:
        io.skep.update: minor
        io.skep.backup: pause
        io.skep.backup.command: pg_dumpall -U home --clean -f "$$PGDATA/dump.sql"

volumes:
  data:

secrets:
  password:
    environment: PASSWORD

services:
  web:
    image: python:1
    command: gunicorn --bind :8000 --threads 4 --worker-tmp-dir /dev/shm web:app
    working_dir: /app
    volumes: ["./app:/app:ro"]
    ports: ["8083:8000"]
    depends_on:
      database: {condition: service_healthy}
    deploy: {replicas: 2}

  database:
    image: postgres:1
    environment: {POSTGRES_USER: ledger, POSTGRES_PASSWORD: example, POSTGRES_DB: ledger}
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck:
      test: pg_isready -h localhost -U ledger
      interval: 2s
      retries: 30

volumes:
  data:
    labels: {io.skep.volume: pinned}

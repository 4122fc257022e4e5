x-app: &app
  image: ${REGISTRY}/python:latest
  user: "1000:1000"
  working_dir: /app
  env_file: notes.env
  volumes:
    - ./app:/app:ro

x-after-migration: &after-migration
  migrate:
    condition: service_completed_successfully
  redis:
    condition: service_healthy

services:
  web:
    <<: *app
    command: gunicorn --bind 0.0.0.0:8000 --worker-tmp-dir /dev/shm web:app
    restart: unless-stopped
    ports:
      - "8082:8000"
    depends_on: *after-migration
    networks: [default, backend]

  worker:
    <<: *app
    command: python3 worker.py
    init: true
    restart: unless-stopped
    depends_on: *after-migration
    networks: [backend]

  migrate:
    <<: *app
    command: ./migrate.py
    restart: "no"
    depends_on:
      database:
        condition: service_healthy
    networks: [backend]

  database:
    image: ${REGISTRY}/postgres:latest
    container_name: notes_postgres
    restart: unless-stopped
    env_file: notes.env
    shm_size: 128mb
    volumes:
      - ./postgres:/var/lib/postgresql/data
      - ./initdb:/docker-entrypoint-initdb.d
    healthcheck:
      test: ["CMD-SHELL", "pg_isready -h localhost -U $${POSTGRES_USER}"]
      interval: 2s
      retries: 60
    networks: [backend]

  redis:
    image: ${REGISTRY}/redis:latest
    command: redis-server --appendonly yes
    volumes: [/data]
    restart: unless-stopped
    healthcheck:
      test: redis-cli ping || exit 1
      interval: 2s
    networks: [backend]

networks:
  backend:
    internal: true

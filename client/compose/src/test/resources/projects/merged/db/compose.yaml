services:
  db:
    image: "example/db:${DB_TAG}-${SHARED}"
    build: {dockerfile: Dockerfile.db}
    volumes: [./conf:/conf, data:/data]
    secrets: [password]
volumes:
  data:
secrets:
  password: {file: ./.env}

services:
  app:
    extends: root
    build: ./app
    environment: {A: base, FROM_BASE: "1"}
    env_file: base.env
    volumes: [./assets:/assets]
    healthcheck: {test: [CMD, check], interval: 5s}
  root:
    image: example/app
    environment: {FROM_ROOT: "1"}

include:
  - db/compose.yaml

services:
  web:
    extends: {file: common/base.yaml, service: app}
    command: [serve, --port, "80"]
    environment: [A=web, B=web]
    ports: ["80:80"]
    volumes: [./first:/data, ./logs:/logs]
    dns: [192.0.2.1]
    cap_add: [NET_ADMIN]
    logging: {driver: json-file, options: {max-size: 1m}}
    depends_on: [db]
    hostname: removed
  worker:
    extends: cron
    user: worker
  cron:
    image: example/cron
    labels: {kind: job}

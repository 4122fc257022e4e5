services:
  web:
    build: {target: debug}
    command: serve --debug
    environment: {B: override, C: override}
    ports: ["80:80", "443:443"]
    volumes: [./second:/data]
    dns: !override [192.0.2.2]
    cap_add: [NET_ADMIN, SYS_TIME]
    logging: {driver: local}
    depends_on: {cron: {condition: service_healthy}}
    hostname: !reset null
  cron:
    labels: {kind: !reset null, other: kept}

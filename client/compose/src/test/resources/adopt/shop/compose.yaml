services:
  web:
    image: rows:1
    container_name: storefront
    hostname: front
    restart: unless-stopped
    init: true
    stop_grace_period: 1s
    env_file: web.env
    environment:
      - GREETING=${GREETING:-hello}
      - PRICE=$$5
      - PASSWORD=${PASSWORD}
      - UNSET
    labels: [plain, "rule=Host(`shop.test`)"]
    ports: ["${PORT:-8101}:80", "127.0.0.1:8102:80", "8103-8104:81-82/udp"]
    networks:
      default: {aliases: [www]}
      back:
    volumes:
      - ./uploads:/uploads
      - ../films:/films:ro
      - ./web.env:/etc/web.env:ro
      - ${PWD}/logs:/logs
      - /cache
      - {type: tmpfs, target: /scratch, tmpfs: {size: 1m}}
    tmpfs: ["/run/web:size=1m"]
    secrets: [token]
    configs: [{source: banner, target: /etc/banner}]
    depends_on:
      db: {condition: service_healthy}
      migrate: {condition: service_completed_successfully}
    cap_add: [net_admin]
    cap_drop: [MKNOD]
    extra_hosts: ["nas:192.0.2.1"]
    dns_search: shop.test
    sysctls: {net.core.somaxconn: 256}
    ulimits: {nofile: {soft: 512, hard: 1024}}
    security_opt: ["no-new-privileges:true"]
    devices: ["/dev/null:/dev/sink"]
    group_add: ["44"]
    shm_size: 32m
    logging: {options: {max-size: 1m}}
  db:
    image: rows:1
    entrypoint: /serve
    working_dir: /tmp
    user: "0"
    stop_grace_period: 1s
    networks: [back]
    volumes: ["db:/data", "seed:/seed:ro"]
    healthcheck: {test: "true", interval: 2s}
    deploy:
      restart_policy: {condition: on-failure, max_attempts: 3}
      resources: {limits: {pids: 100, memory: 64m}}
  migrate:
    image: rows:1
    command: sh -c 'echo run >>/data/migrations'
    network_mode: none
    volumes: ["db:/data"]
  worker:
    build: .
    stop_grace_period: 1s
    links: ["web:site"]
    deploy: {replicas: 2}
  sidecar:
    image: rows:1
    command: sleep 1d
    stop_signal: SIGKILL
    network_mode: service:db
    profiles: [debug]
  tools:
    image: rows:1
    profiles: [tools]
networks:
  back: {internal: true}
volumes:
  db:
  seed: {external: true}
secrets:
  token: {file: ./token.txt}
configs:
  banner: {content: Welcome}

x-defaults: &defaults
  restart: unless-stopped
  logging: {driver: json-file, options: {max-size: 1m}}

services:
  web:
    <<: *defaults
    image: "example/web:${TAG:-latest}"
    build:
      context: ./web
      args: [VERSION=1, GREETING, NOT_SET]
    command: serve --title 'a b' --quote "it's" plain\ word $$HOME
    entrypoint: ["/init", "${EMPTY}"]
    env_file:
      - web.env
      - {path: absent.env, required: false}
      - {path: raw.env, format: raw}
    environment:
      DEFAULT: ${NOT_SET:-${EMPTY:-${TAG}}}
      DEFAULT_IF_UNSET: ${EMPTY-unused}
      ALTERNATIVE: ${TAG:+yes}${EMPTY:+no}${EMPTY+set}${NOT_SET+no}
      REQUIRED: ${TAG:?is required}
      BRACES: ${NOT_SET:-{"a":1}}
      LITERAL: $$TAG costs 5$ or $1
      UNBRACED: $TAG-$TAG.$TAG_
      PROJECT: ${COMPOSE_PROJECT_NAME}
      FLOAT: 1.10
      OCTAL: 0755
      BOOLEAN: True
      WORD: yes
      GREETING:
      OVERRIDDEN: from the file
    label_file: labels.env
    labels: [plain, a=b=c]
    ports:
      - 80
      - 22:22
      - 8000-8001:80-81/udp
      - 127.0.0.1:9000-9005:90
      - "[::1]:7:8"
      - {target: "5", published: 6, mode: host, name: admin}
    volumes:
      - ./conf:/etc/conf:ro,z
      - ../shared:/shared:rshared
      - data:/data:nocopy
      - /anonymous
      - ~/home:/home
      - {type: bind, source: relative, target: /relative}
      - {type: tmpfs, target: /run, tmpfs: {size: 1m, mode: 01777}}
    secrets:
      - token
      - {source: token, target: a, mode: 0440}
      - {source: token, target: b, mode: "440"}
    configs: [{source: inline, target: /inline}]
    depends_on:
      db: {condition: service_healthy}
    devices: [/dev/a, "/dev/b:/dev/c:r", vendor.com/gpu=all]
    extra_hosts: ["a:192.0.2.1", "b=[::1]"]
    healthcheck: {test: exit 0, interval: 90s, retries: "${RETRIES}"}
    ulimits: {nofile: 5, nproc: {soft: 1, hard: 2}}
    tmpfs: /tmp
    dns: 192.0.2.2
    mem_limit: 1.5g
    cpus: "0.5"
    init: ${INIT}
    sysctls: [net.core.somaxconn=1024]
    networks: [default, outer]
  db:
    image: example/db
    deploy:
      replicas: 2
      resources: {limits: {memory: 64M, cpus: 1}}
  debug:
    image: example/debug
    profiles: [debug]
    networks: [unused]

networks:
  outer: {external: true, name: proxy}
  unused:
volumes:
  data: {labels: [a=b]}
secrets:
  token: {file: web.env}
configs:
  inline:
    content: |
      tag=${TAG}
      price=$$5

# The stack that DashboardTest looks at: a healthy service, one with a volume, and one that fails.
version: "3.8"

services:
  web:
    image: bb:1
    command:
      - sh
      - -c
      - trap 'exit 0' TERM; printf "<b>hello</b> from $$SLOT\342\200\256\n"; echo ready; while :; do sleep 3600 & wait $$!; done
    environment:
      SLOT: "{{.Task.Slot}}"
      DB_PASSWORD: hunter2
    ports:
      - "8080:80"
    secrets:
      - key
    deploy:
      replicas: 2
      resources:
        limits:
          memory: 64M
      update_config:
        delay: 1h
  db:
    image: bb:1
    command: [sh, -c, "test -e /data/rows || echo first >/data/rows; echo rows: $$(cat /data/rows); exec sleep 3600"]
    stop_grace_period: 0s
    volumes:
      - data:/data
  mail:
    image: bb:1
    command: [sh, -c, "echo starting; echo cannot reach smtp.example >&2; exit 3"]
    deploy:
      placement:
        constraints: [node.role==manager]
      restart_policy:
        delay: 1h

volumes:
  data:

secrets:
  key:
    file: ./key.txt

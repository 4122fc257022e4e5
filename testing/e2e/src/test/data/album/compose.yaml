# Labels of the nodes decide where the databases start.
services:
  web:
    image: localhost/${COMPOSE_PROJECT_NAME}:1
    restart: unless-stopped
    depends_on: [db, queue]
    environment: {VERSION: "1"}
    volumes: ["./uploads:/uploads"]
    deploy:
      labels:
        io.skep.proxy.host: album.home
        io.skep.proxy.port: 8080
  db:
    image: localhost/programs:1
    restart: unless-stopped
    user: "999"
    command:
      - sh
      - -ec
      - |
        [ -d /data/db ] || { rm -rf /data/new; cp -a /seed /data/new; sync -f /data; mv /data/new /data/db; sync -f /data; }
        exec postgres -D /data/db -k '' -h 0.0.0.0 -c shared_buffers=16MB -c max_wal_size=16MB -c min_wal_size=2MB -c jit=off
    stop_signal: SIGINT
    volumes: ["db:/data"]
    deploy:
      placement: {constraints: [node.labels.databases == yes]}
  queue:
    image: localhost/programs:1
    restart: unless-stopped
    user: "999"
    command: redis-server --dir /data --appendonly yes --appendfsync always --protected-mode no --hz 1
    volumes: ["queue:/data"]
    deploy:
      placement: {constraints: [node.labels.databases == yes]}
volumes:
  db:
  queue:

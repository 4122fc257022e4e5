# Your own app at https://hello.home. Each push builds it for x64 and ARM64.
services:
  web:
    build: app
    init: true
    healthcheck:
      test: wget -qO /dev/null http://127.0.0.1:8080/
      interval: 5s
    deploy:
      replicas: 3
      placement:
        # Its Docker Engine has no access to the cluster registry.
        constraints: [node.hostname != nas]
      update_config:
        order: start-first
      labels:
        io.skep.proxy.host: hello.home
        io.skep.proxy.port: 8080

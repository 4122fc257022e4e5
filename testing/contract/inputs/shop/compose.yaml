services:
  web:
    image: bb:1
    command: sh -c '[ $$VERSION != bad ] || { echo broken; exit 3; }; echo $$VERSION | tee -a /data/rows; exec httpd -f -h /data'
    environment: {VERSION: "${VERSION}"}
    healthcheck: {test: "wget -qO /dev/null http://127.0.0.1/rows", interval: 300ms, retries: 100}
    ports: ["8080:80"]
    secrets: [token]
    configs: [word]
    volumes: ["${VOLUME:-data}:/data", "./conf:/conf:ro", "./settings:/settings"]
    stop_grace_period: 0s
    deploy:
      labels: {io.skep.proxy.host: shop.home, io.skep.proxy.port: "80"}
      update_config: {monitor: 100ms}
      restart_policy: {delay: 300ms}
  report:
    image: bb:1
    command: echo done
    deploy:
      mode: replicated-job
      labels: {io.skep.schedule: "0 0 29 2 *"}
volumes: {data: {}, other: {}}
secrets: {token: {file: ./conf/word}}
configs: {word: {file: ./conf/word}}

services:
  web:
    image: bb:1
    command: sh -c 'echo started | tee -a /data/rows; exec httpd -f -h /data'
    ports: ["8081:80"]
    volumes: ["data:/data"]
    stop_grace_period: 0s
    deploy:
      placement: {constraints: [node.role == manager]}
      update_config: {monitor: 100ms}
volumes: {data: {}}

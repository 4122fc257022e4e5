# Votes go from a page into a queue, from there by a worker into a database, and from there to another page. Only the
# worker is in both networks.
version: "3.8"

x-service: &service
  image: home:1
  command: ["httpd", "-f", "-h", "/www"]
  init: true

services:
  vote:
    <<: *service
    ports: ["8081:80"]
    networks: [front]
    configs: [{source: vote, target: /www/cgi-bin/index.cgi, mode: 0755}]
    deploy: {replicas: 2}

  queue:
    <<: *service
    networks: [front]
    configs: [{source: queue, target: /www/cgi-bin/index.cgi, mode: 0755}]

  worker:
    <<: *service
    command: ["sh", "/worker.sh"]
    networks: [front, back]
    configs: [{source: worker, target: /worker.sh}]
    deploy: {replicas: 2}

  database:
    <<: *service
    networks: [back]
    volumes: ["votes:/data"]
    configs: [{source: database, target: /www/cgi-bin/index.cgi, mode: 0755}]
    deploy:
      placement: {constraints: [node.labels.votes == yes]}

  result:
    <<: *service
    ports: ["8082:80"]
    networks: [back]
    configs: [{source: result, target: /www/cgi-bin/index.cgi, mode: 0755}]
    deploy: {replicas: 2}

volumes:
  votes:

configs:
  vote: {file: vote.sh}
  queue: {file: queue.sh}
  worker: {file: worker.sh}
  database: {file: database.sh}
  result: {file: result.sh}

networks:
  front:
  back:
    internal: true

# A reverse proxy on every node, which learns from the API which services want to be reached by which name.
version: "3.8"

services:
  proxy:
    image: home:1
    command: ["perl", "/proxy.pl"]
    init: true
    ports: ["80:80"]
    networks: [edge]
    volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro"]
    configs: [{source: program, target: /proxy.pl}]
    deploy:
      mode: global
      placement: {constraints: [node.role == manager]}

configs:
  program: {file: proxy.pl}

networks:
  edge: {external: true}

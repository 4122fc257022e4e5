# A git server, a CI server that builds what is pushed to it, and a registry of images: each on the node that has its data.
version: "3.8"

services:
  git:
    image: home:1
    command:
      - sh
      - -c
      - |
        test -e /srv/git/app || git init -q --bare -b main /srv/git/app
        exec git daemon --export-all --enable=receive-pack --base-path=/srv/git
    init: true
    ports: ["9418:9418"]
    volumes: ["repositories:/srv/git"]
    deploy:
      placement: {constraints: [node.labels.git == yes]}

  ci:
    image: home:1
    command: ["sh", "/ci.sh"]
    init: true
    networks: [default, edge]
    volumes: ["builds:/www"]
    configs: [{source: ci, target: /ci.sh}]
    deploy:
      placement: {constraints: [node.labels.ci == yes]}
      labels: {proxy.host: ci.home, proxy.port: "8000"}

  registry:
    image: home:1
    command: ["docker-registry", "serve", "/etc/registry.yml"]
    init: true
    ports: ["5000:5000"]
    volumes: ["images:/var/lib/registry"]
    configs: [{source: registry, target: /etc/registry.yml}]
    deploy:
      placement: {constraints: [node.labels.registry == yes]}

volumes:
  repositories:
  builds:
  images:

configs:
  ci: {file: ci.sh}
  registry: {file: registry.yml}

networks:
  edge: {external: true}

# An agent on each node tells how its machine is; a server finds them all by name and shows what they say.
version: "3.8"

services:
  agent:
    image: home:1
    command: ["httpd", "-f", "-p", "9100", "-h", "/www"]
    init: true
    hostname: "{{.Node.Hostname}}"
    networks: [default]
    volumes:
      - {type: bind, source: /proc, target: /host/proc, read_only: true}
      - {type: bind, source: /, target: /host/root, read_only: true}
    configs: [{source: agent, target: /www/cgi-bin/index.cgi, mode: 0755}]
    deploy: {mode: global}

  server:
    image: home:1
    command: ["httpd", "-f", "-p", "9090", "-h", "/www"]
    init: true
    networks: [default, edge]
    ports: ["9090:9090"]
    configs: [{source: server, target: /www/cgi-bin/index.cgi, mode: 0755}]
    deploy:
      labels: {proxy.host: monitor.home, proxy.port: "9090"}

configs:
  agent: {file: agent.sh}
  server: {file: server.sh}

networks:
  edge: {external: true}

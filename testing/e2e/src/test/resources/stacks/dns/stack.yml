# Names for the home network, at port 53 of each node itself.
version: "3.8"

services:
  dns:
    image: home:1
    command: ["perl", "/dns.pl", "/etc/dns.conf"]
    init: true
    ports:
      - {target: 53, published: 53, protocol: udp, mode: host}
    configs:
      - {source: program, target: /dns.pl}
      - {source: home-names, target: /etc/dns.conf}
    deploy: {mode: global}

configs:
  program: {file: dns.pl}
  home-names: {external: true}

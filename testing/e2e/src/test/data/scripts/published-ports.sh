# shellcheck shell=bash
# Who reaches a published port, one on the loopback address, and one that is only exposed.
cat >compose.yaml <<'YAML'
services:
  web: {image: "app:1", ports: ["8101:80"]}
  admin: {image: "app:1", ports: ["127.0.0.1:8102:80"]}
  private: {image: "app:1", expose: ["80"], networks: [back]}
networks: {back: {}}
YAML
exit_code deploy skep stack deploy
reaches() { curl -fsS -m 10 "http://$1/rows"; }
result "published, at the node's address" whether await reaches "$ADDRESS:8101"
result 'bound, at the loopback address' whether await reaches 127.0.0.1:8102
result "bound, at the node's address" whether reaches "$ADDRESS:8102"
result 'by name, on the same network' whether await inside web 'timeout 10 wget -qO- http://admin/rows'
result 'by name, on another network' whether inside web 'timeout 10 wget -qO- http://private/rows'

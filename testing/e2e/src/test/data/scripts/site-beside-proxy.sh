# shellcheck shell=bash
# A site without data gets a broken image. It shares a network with a proxy that has a volume.
skep net create "$STACK-edge"
cat >proxy.yaml <<YAML
services:
  web: {image: "app:1", volumes: ["certificates:/data"], networks: [edge]}
volumes: {certificates: {}}
networks: {edge: {external: true, name: $STACK-edge}}
YAML
cat >compose.yaml <<YAML
services:
  web: {image: "app:\${TAG:-1}", networks: [edge]}
networks: {edge: {external: true, name: $STACK-edge}}
YAML
skep stack deploy -c proxy.yaml "$STACK-proxy"
skep stack deploy
TAG=broken exit_code update skep stack deploy
result site runs web
result proxy runs "$STACK-proxy_web"

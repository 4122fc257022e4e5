# shellcheck shell=bash
# A safe update to a broken image, of a service whose owner has chosen rolling updates without a copy.
cat >compose.yaml <<'YAML'
services:
  web:
    image: app:${TAG:-1}
    volumes: ["data:/data"]
    deploy: {labels: {io.skep.safe-update: rolling}}
volumes: {data: {}}
YAML
skep stack deploy
TAG=broken exit_code update skep stack deploy --safe
result web runs web

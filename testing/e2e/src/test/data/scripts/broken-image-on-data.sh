# shellcheck shell=bash
# A plain deployment of an image that writes to the data, and fails.
cat >compose.yaml <<'YAML'
services:
  web: {image: "app:${TAG:-1}", volumes: ["data:/data"]}
volumes: {data: {}}
YAML
skep stack deploy
TAG=broken exit_code update skep stack deploy
result web runs web

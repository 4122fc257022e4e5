# shellcheck shell=bash
# A mistyped tag.
cat >compose.yaml <<'YAML'
services:
  web: {image: "app:${TAG:-1}", volumes: ["data:/data"]}
volumes: {data: {}}
YAML
skep stack deploy
TAG=missing exit_code update skep stack deploy
result web runs web

# shellcheck shell=bash
# A stopped service stays stopped through a deployment.
cat >compose.yaml <<'YAML'
services:
  web: {image: "app:${TAG:-1}", volumes: ["data:/data"]}
volumes: {data: {}}
YAML
skep stack deploy
exit_code stop skep stop web
TAG=2 exit_code update skep stack deploy
result 'web after the update' runs web
exit_code start skep start web
result web runs web

# shellcheck shell=bash
# An update, the same command again, and a rollback.
cat >compose.yaml <<'YAML'
services:
  web: {image: "app:${TAG:-1}", volumes: ["data:/data"]}
volumes: {data: {}}
YAML
exit_code deploy skep stack deploy
TAG=2 exit_code diff skep stack diff --exit-code
TAG=2 exit_code update skep stack deploy
before=$(containers web)
TAG=2 exit_code repeat skep stack deploy
result 'same container' whether test "$(containers web)" = "$before"
exit_code 'unconfirmed rollback' skep stack rollback "$STACK" </dev/null
exit_code rollback skep stack rollback --yes "$STACK"
result web runs web

# shellcheck shell=bash
# A plain deployment that fails with the same image, with and without a rollback.
cat >compose.yaml <<'YAML'
services:
  web: {image: "app:1", environment: {VERSION: "${SETTING:-1}"}, volumes: ["data:/data"]}
volumes: {data: {}}
YAML
skep stack deploy
SETTING=broken exit_code update skep stack deploy
result web runs web
SETTING=broken exit_code 'update without rollback' skep stack deploy --no-rollback
result 'web without rollback' runs web

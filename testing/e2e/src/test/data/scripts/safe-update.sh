# shellcheck shell=bash
# A safe update that fails, one that works, and a return to the earlier data.
cat >compose.yaml <<'YAML'
services:
  web: {image: "app:${TAG:-1}", volumes: ["data:/data"]}
volumes: {data: {}}
YAML
skep stack deploy
TAG=broken exit_code 'broken update' skep stack deploy --safe
result 'web after the broken update' runs web
TAG=2 exit_code update skep stack deploy --safe
result 'web after the update' runs web
exit_code rollback skep stack rollback "$STACK" --data
result 'web after the rollback' runs web

# shellcheck shell=bash
# The docker CLI deploys the third version, and skep rolls the stack back.
cat >compose.yaml <<'YAML'
version: "3.8"
services:
  web: {image: "app:${TAG:-1}"}
YAML
skep stack deploy
TAG=2 skep stack deploy
TAG=3 docker stack deploy --resolve-image never -c compose.yaml "$STACK"
updated() { docker service inspect "${STACK}_web" | grep '"State": "completed"' && [ "$(inside web 'cat /data/rows')" = 3 ]; }
await updated
exit_code rollback skep stack rollback "$STACK"
result web runs web

# shellcheck shell=bash
# What a viewer and an operator of one stack may do.
cat >compose.yaml <<'YAML'
services:
  web: {image: "app:${TAG:-1}", volumes: ["data:/data"]}
volumes: {data: {}}
YAML
echo "services: {web: {volumes: ['$HOME:/host:ro']}}" >host.yaml
exit_code 'operator deploys' as operator skep stack deploy
exit_code 'operator deploys another stack' as operator skep stack deploy "$STACK-other"
exit_code 'operator mounts a host path' as operator skep stack deploy -c compose.yaml -c host.yaml
exit_code 'operator enters' as operator docker exec "${STACK}_web.1" true
exit_code 'viewer reads the log' as viewer docker service logs "${STACK}_web"
exit_code 'viewer enters' as viewer docker exec "${STACK}_web.1" true
TAG=2 exit_code 'viewer deploys' as viewer skep stack deploy
result web runs web

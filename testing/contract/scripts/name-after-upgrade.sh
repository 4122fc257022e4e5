# shellcheck shell=bash
# The file's name has capitals. The stack is deployed again after an upgrade.
cat >compose.yaml <<'YAML'
name: MyApp
services:
  web: {image: "app:${TAG:-1}", volumes: ["data:/data"]}
volumes: {data: {}}
YAML
skep stack deploy
containers MyApp_web >container
# upgrade from: 0.4.0
await docker node ls
result 'same container' whether test "$(containers MyApp_web)" = "$(cat container)"
TAG=2 exit_code update skep stack deploy
result stacks docker stack ls --format '{{.Name}}'
result web runs MyApp_web

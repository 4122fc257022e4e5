# shellcheck shell=bash
# A stack has the name in its file, with capitals. It is deployed again after the daemon restarts.
cat >compose.yaml <<'YAML'
name: MyApp
services:
  web: {image: "app:${TAG:-1}", volumes: ["data:/data"]}
volumes: {data: {}}
YAML
skep stack deploy MyApp
containers MyApp_web >container
# restart skepd
await docker node ls
result 'same container' whether test "$(containers MyApp_web)" = "$(cat container)"
TAG=2 exit_code update skep stack deploy
result stacks docker stack ls --format '{{.Name}}'
result web runs MyApp_web

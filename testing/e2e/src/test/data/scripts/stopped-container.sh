# shellcheck shell=bash
# docker stop of a task from skep stack deploy, which Swarm replaces.
cat >compose.yaml <<'YAML'
services:
  web: {image: "app:${TAG:-1}", volumes: ["data:/data"]}
volumes: {data: {}}
YAML
skep stack deploy
exit_code stop docker stop "$(containers web)"
result 'it starts again' whether await is_running web
result web runs web

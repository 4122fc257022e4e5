# shellcheck shell=bash
# A cleanup job whose list of stacks is empty, in a project's directory.
cat >compose.yaml <<'YAML'
services:
  web: {image: "app:${TAG:-1}", volumes: ["data:/data"]}
volumes: {data: {}}
YAML
skep stack deploy
stacks=()
exit_code remove skep stack rm --volumes --yes "${stacks[@]}"
result web runs web
result 'stored rows' stored rows

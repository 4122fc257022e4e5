# shellcheck shell=bash
# A removed stack keeps its data, unless the command names the stack and its volumes.
cat >compose.yaml <<'YAML'
services:
  web: {image: "app:${TAG:-1}", volumes: ["data:/data"]}
volumes: {data: {}}
YAML
skep stack deploy
exit_code remove skep stack rm "$STACK"
result 'web after the removal' runs web
TAG=2 exit_code deploy skep stack deploy
result web runs web
current() { api "/skep/stacks/$STACK/history" | grep -o '"Current":[0-9]*' | cut -d: -f2; }
result 'number of the deployment' current
exit_code 'remove with volumes' skep stack rm "$STACK" --volumes --yes
result 'stored rows' stored rows

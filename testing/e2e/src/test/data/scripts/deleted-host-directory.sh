# shellcheck shell=bash
# A fresh start: remove the stack, delete its directory on the host, and deploy it again.
directory=$HOME/$STACK-data
mkdir "$directory"
cat >compose.yaml <<YAML
services:
  web: {image: "app:\${TAG:-1}", volumes: ["$directory:/data"]}
YAML
echo old >"$directory/rows"
skep stack deploy
skep stack rm "$STACK"
rm -r "$directory"
TAG=2 exit_code deploy skep stack deploy --timeout 90s
result web runs web

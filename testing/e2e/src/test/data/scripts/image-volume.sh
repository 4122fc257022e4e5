# shellcheck shell=bash
# The image declares the volume. skep deploys the stack, and then the docker CLI updates it.
base=$(docker create app:1)
docker commit -c 'VOLUME /data' "$base" "$STACK:1"
docker rm "$base"
cat >compose.yaml <<YAML
version: "3.8"
services:
  web: {image: "$STACK:1", environment: {VERSION: "\${SETTING:-1}"}}
YAML
skep stack deploy
SETTING=2 skep stack deploy
result 'web after skep' runs web
SETTING=3 docker stack deploy --resolve-image never -c compose.yaml "$STACK"
await inside web 'grep -x 3 /data/rows'
result 'web after docker' runs web

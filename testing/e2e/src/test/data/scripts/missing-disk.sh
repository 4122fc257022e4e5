# shellcheck shell=bash
# The stack is deployed again while the disk of its host directory is not mounted.
disk=$HOME/$STACK-disk
mount --mkdir -t tmpfs disk "$disk"
mkdir "$disk/data"
cat >compose.yaml <<YAML
services:
  web: {image: "app:\${TAG:-1}", volumes: ["$disk/data:/data"]}
YAML
echo old >"$disk/data/rows"
skep stack deploy
skep stack rm "$STACK"
await umount "$disk"
TAG=2 exit_code deploy skep stack deploy --timeout 90s
result web runs web

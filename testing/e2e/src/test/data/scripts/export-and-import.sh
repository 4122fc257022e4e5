# shellcheck shell=bash
# A volume's files are exported, edited, and imported into the removed stack's volume.
cat >compose.yaml <<'YAML'
services:
  web: {image: "app:${TAG:-1}", volumes: ["data:/data"]}
volumes: {data: {}}
YAML
skep stack deploy
exit_code 'remove the volume in use' skep volume rm "${STACK}_data"
skep stack rm "$STACK"
exit_code export skep volume export "${STACK}_data" exported
echo edited >>exported/rows
exit_code remove skep volume rm "${STACK}_data"
exit_code import skep volume import "${STACK}_data" exported --to "$HOSTNAME"
TAG=2 skep stack deploy
result web runs web

# shellcheck shell=bash
# Variables that are unset, with and without quotes.
cat >compose.yaml <<'YAML'
services:
  web: {image: "app:${TAG:-1}", volumes: ["data:/data"]}
volumes: {data: {}}
YAML
skep stack deploy
names=()
exit_code 'stack rm ""' skep stack rm --volumes --yes ''
exit_code 'service rm' skep service rm "${names[@]}"
exit_code 'service rm ""' skep service rm ''
exit_code 'volume rm' skep volume rm "${names[@]}"
exit_code 'volume rm ""' skep volume rm ''
exit_code 'stop ""' skep stop ''
result web runs web
exit_code stop skep stop "${names[@]}"
result 'web after stop' runs web

# shellcheck shell=bash
# An operator reads the volume of a service that has an option beyond the operator's grants.
cat >compose.yaml <<'YAML'
services:
  web: {image: "app:1", cap_add: [NET_ADMIN], volumes: ["data:/data"]}
volumes: {data: {}}
YAML
skep stack deploy
exit_code 'operator enters' as operator docker exec "${STACK}_web.1" true
exit_code 'operator lists the files' as operator skep volume files "${STACK}_data"

# shellcheck shell=bash
# A secret's new version reaches the service.
echo first >token
cat >compose.yaml <<'YAML'
services:
  web: {image: "app:1", secrets: [token]}
secrets: {token: {file: ./token}}
YAML
skep stack deploy
echo second >next
: >empty
exit_code rotate skep secret rotate "${STACK}_token" next
exit_code 'rotate to nothing' skep secret rotate "${STACK}_token" empty
result secret inside web 'cat /run/secrets/token'

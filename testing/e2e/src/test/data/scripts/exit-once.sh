# shellcheck shell=bash
# The new version exits at its first start, and works from its second.
cat >compose.yaml <<'YAML'
services:
  web:
    image: app:1
    environment: {VERSION: "${SETTING:-1}"}
    command: sh -c 'if [ $$VERSION = 2 ] && mkdir /data/migrated; then exit 1; fi; echo $$VERSION >>/data/rows; exec httpd -f -h /data'
    volumes: ["data:/data"]
volumes: {data: {}}
YAML
skep stack deploy
SETTING=2 exit_code update skep stack deploy
result web runs web

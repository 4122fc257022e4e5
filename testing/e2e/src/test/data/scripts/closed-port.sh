# shellcheck shell=bash
# A healthy new image no longer listens on a port that was not published.
cat >compose.yaml <<'YAML'
services:
  web:
    image: app:${TAG:-1}
    command: sh -c 'mkdir /data; echo $$VERSION >/data/rows; [ $$VERSION != 1 ] || httpd -p 9000; exec httpd -f -h /data'
    healthcheck: {test: "wget -qO /dev/null http://127.0.0.1/rows", interval: 3s, retries: 20}
YAML
skep stack deploy
TAG=2 exit_code update skep stack deploy --timeout 2m
result web runs web

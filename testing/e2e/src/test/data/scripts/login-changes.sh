# shellcheck shell=bash
# A deployment adds a login and fails. Later ones add the login, and remove it without a terminal.
cat >compose.yaml <<'YAML'
services:
  web:
    image: app:${TAG:-1}
    deploy: {labels: {io.skep.proxy.host: notes.home, io.skep.proxy.port: 80, io.skep.proxy.login: "${LOGIN:-none}"}}
YAML
is_open() { [ "$(https notes.home /rows)" = "$1" ]; }
skep proxy up --lan-domain home
skep stack deploy
await is_open 1
LOGIN=all TAG=broken exit_code 'broken update' skep stack deploy
result web runs web
result 'open after the broken update' whether within 20 is_open 1
LOGIN=all TAG=2 exit_code 'add the login' skep stack deploy
result 'open with the login' whether is_open 2
TAG=2 exit_code 'remove the login' skep stack deploy
result 'open after the refusal' whether is_open 2
TAG=2 exit_code 'confirm that' skep stack deploy --yes
result 'open without the login' whether await is_open 2

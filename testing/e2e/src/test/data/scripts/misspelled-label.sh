# shellcheck shell=bash
# Misspelled labels, of which the second would have restricted access.
cat >compose.yaml <<'YAML'
services:
  web: {image: "app:1", deploy: {labels: ["${LABEL}"]}}
YAML
LABEL=io.skep.proxy.acess=lan exit_code 'deploy with access' skep stack deploy
result 'web with access' runs web
LABEL=io.skep.backup.disposible=/tmp exit_code 'deploy with disposable' skep stack deploy
result 'web with disposable' runs web

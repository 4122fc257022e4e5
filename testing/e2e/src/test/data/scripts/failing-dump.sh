# shellcheck shell=bash
# The first program of a dump command's pipeline fails.
# own cluster: it sets the repository
cat >compose.yaml <<'YAML'
services:
  db:
    image: app:1
    volumes: ["data:/data"]
    deploy: {labels: {io.skep.backup.command: "cat /missing | gzip >/data/dump.gz"}}
volumes: {data: {}}
YAML
skep stack deploy
RESTIC_PASSWORD=secret skep backup configure --repository "$PWD/repository" --every 0
exit_code backup skep backup run "${STACK}_data"
result db runs db

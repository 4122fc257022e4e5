# shellcheck shell=bash
# Services that exit with 0, by their restart policy and number of replicas.
cat >compose.yaml <<'YAML'
services:
  single: {image: "app:1", command: "true"}
  several: {image: "app:1", command: "true", scale: 2}
  never: {image: "app:1", command: "true", scale: 2, restart: "no"}
  always: {image: "app:1", command: "true", restart: always}
YAML
skep stack deploy --detach
await has_tasks single 1 Complete
await has_tasks several 2 Complete
await has_tasks never 2 Complete
# A restart of the others would have been due by then.
result 'always starts again' whether await has_tasks always 4
result 'single starts again' whether has_tasks single 2
result 'several start again' whether has_tasks several 3
result 'never starts again' whether has_tasks never 3
skep stack rm "$STACK"

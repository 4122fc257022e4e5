# shellcheck shell=bash
# Two replicas have finished before the daemon restarts.
cat >compose.yaml <<'YAML'
services:
  import: {image: "app:1", command: "true", scale: 2, restart: "no"}
YAML
skep stack deploy --detach
await has_tasks import 2 Complete
# restart skepd
# This deployment takes longer than the restart delay, and shows that the leader is at work.
echo 'services: {web: {image: "app:1"}}' >other.yaml
await skep stack deploy -c other.yaml other
result 'they start again' whether has_tasks import 3

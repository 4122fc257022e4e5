# shellcheck shell=bash
# Two replicas without a restart policy have finished before an upgrade.
cat >compose.yaml <<'YAML'
services:
  import: {image: "app:1", command: "true", scale: 2}
YAML
skep stack deploy
await has_tasks import 2 Complete
# upgrade from: 0.4.0
# This deployment takes longer than the restart delay, and shows that the leader is at work.
echo 'services: {web: {image: "app:1"}}' >other.yaml
await skep stack deploy -c other.yaml other
result 'they start again' whether has_tasks import 3

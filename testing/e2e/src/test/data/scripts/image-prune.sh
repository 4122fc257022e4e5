# shellcheck shell=bash
# A prune while a service is scaled to zero. No registry has its image.
# own cluster: it removes images
echo 'services: {web: {image: "app:1", scale: 0}}' >compose.yaml
skep stack deploy
exit_code prune docker image prune --all --force
result "the service's image exists" whether docker image inspect --format '{{.Id}}' app:1
result 'an unused image exists' whether docker image inspect --format '{{.Id}}' app:2

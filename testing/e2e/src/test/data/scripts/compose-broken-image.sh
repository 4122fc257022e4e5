# shellcheck shell=bash
# skep compose up leaves a new image that has started on the data, but has copied that data.
cat >compose.yaml <<'YAML'
services:
  web: {image: "app:${TAG:-1}", volumes: ["data:/data"]}
volumes: {data: {}}
YAML
skep compose up --wait
TAG=broken exit_code update skep compose up --safe
result 'web after up --safe' runs web
TAG=broken skep compose up -d || true
await has_tasks web 1 Failed
result 'web after up' runs web
exit_code rollback skep stack rollback --data
result 'web after the rollback' runs web

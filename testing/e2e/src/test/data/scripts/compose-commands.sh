# shellcheck shell=bash
# A project with a volume and a directory in place, from up to down with its volumes.
mkdir uploads
cat >compose.yaml <<'YAML'
services:
  web: {image: "app:${TAG:-1}", volumes: ["data:/data", "./uploads:/uploads"]}
volumes: {data: {}}
YAML
exit_code up skep compose up -d
exit_code exec skep compose exec -T web sh -c 'echo photo >/uploads/new; exit 4'
exit_code down skep compose down
result 'web after down' runs web
TAG=2 exit_code 'second up' skep compose up -d
result web runs web
exit_code 'down with volumes' skep compose down --volumes
TAG=3 skep compose up -d
result 'web after down with volumes' runs web
result uploads cat uploads/new

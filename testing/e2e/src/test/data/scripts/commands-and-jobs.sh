# shellcheck shell=bash
# Commands and jobs run on the service's data, and report how they ended.
cat >compose.yaml <<'YAML'
x-job: &job
  image: app:1
  volumes: ["data:/data"]
  deploy: {mode: replicated-job, restart_policy: {condition: none}, labels: {io.skep.schedule: "0 0 29 2 *"}}
services:
  web: {image: "app:1", volumes: ["data:/data"]}
  report: {<<: *job, command: "sh -c 'echo job >>/data/rows'"}
  failing: {<<: *job, command: "sh -c 'exit 3'"}
volumes: {data: {}}
YAML
skep stack deploy
exit_code exec skep exec -T web sh -c 'echo exec >>/data/rows; exit 4'
exit_code run skep run -T web sh -c 'echo run >>/data/rows; exit 5'
exit_code job skep job run "${STACK}_report"
exit_code 'failing job' skep job run "${STACK}_failing"
result web runs web

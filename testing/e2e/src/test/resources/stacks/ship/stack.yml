# A git push becomes a running service: the git server tells the CI server (Buildbot), which builds by the manager's socket.
# Python's modules are those of the board, which keeps the image small.
version: "3.8"

services:
  git:
    image: ci:1
    command:
      - sh
      - -c
      - |
        test -e /srv/git/app || git init -q --bare -b main /srv/git/app
        git -C /srv/git/app config core.hooksPath /hooks
        exec git daemon --export-all --enable=receive-pack --base-path=/srv/git
    init: true
    ports: ["9418:9418"]
    volumes: ["repositories:/srv/git", "/usr/lib:/usr/lib:ro"]
    configs: [{source: hook, target: /hooks/post-receive, mode: 0555}]
    deploy:
      placement: {constraints: [node.labels.ci == yes]}

  ci:
    image: ci:1
    command: ["sh", "-c", "buildbot create-master -q --config /master.cfg /ci && exec buildbot start --nodaemon /ci"]
    init: true
    healthcheck: {test: grep -q "BuildMaster is running" /ci/twistd.log, interval: 1s, start_period: 2m}
    volumes: ["runs:/ci", "/var/run/docker.sock:/var/run/docker.sock", "/usr/lib:/usr/lib:ro"]
    configs: [{source: job, target: /master.cfg}]
    deploy:
      placement: {constraints: [node.labels.ci == yes]}

volumes:
  repositories:
  runs:

configs:
  hook: {file: post-receive}
  job: {file: master.cfg}

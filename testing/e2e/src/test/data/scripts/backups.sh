# shellcheck shell=bash
# A backup, the restore of one file and of the volume, and a backup after the data is lost.
# own cluster: the repository and its status cover all volumes
cat >compose.yaml <<'YAML'
services:
  web: {image: "app:1", volumes: ["data:/data"]}
volumes: {data: {}}
YAML
skep stack deploy
RESTIC_PASSWORD=secret skep backup configure --repository "$PWD/repository" --every 0
inside web 'echo saved >/data/page'
exit_code backup skep backup run
inside web 'echo later | tee /data/page >>/data/rows'
exit_code 'restore a file' skep volume restore "${STACK}_data" --path page
result 'pages that the app serves' inside web 'cat /data/page*'
exit_code restore skep volume restore "${STACK}_data"
result web runs web
result 'stored rows' stored rows
exit_code status skep backup status
inside web 'rm /data/*'
exit_code 'empty backup' skep backup run
exit_code 'status after the empty backup' skep backup status

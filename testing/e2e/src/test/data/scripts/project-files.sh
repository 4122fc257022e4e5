# shellcheck shell=bash
# A deployment brings edits, and keeps what the app has written to a writable directory.
mkdir conf settings
echo one >conf/word
echo default | tee settings/edited settings/removed
cat >compose.yaml <<'YAML'
services:
  web: {image: "app:1", volumes: ["./conf:/conf:ro", "./settings:/settings"]}
YAML
skep stack deploy
inside web 'echo app | tee /settings/edited /settings/added'
echo two >conf/word
rm settings/removed
exit_code update skep stack deploy
result files inside web 'grep . /conf/* /settings/*'
result "the project's directory" grep -r . settings
result 'conf is writable' whether inside web 'touch /conf/new'

# shellcheck shell=bash
# The .env has a password that the stack does not use.
printf 'USED=own-password\nUNUSED=other-password\n' >.env
cat >compose.yaml <<'YAML'
services:
  web: {image: "app:1", environment: {PASSWORD: "${USED}"}}
YAML
skep stack deploy
for role in operator viewer; do
  mkdir "$role"
  as "$role" docker service inspect "${STACK}_web" >"$role/spec"
  # A viewer may not use this command.
  as "$role" skep stack fetch "$STACK" --output "$role/files" || true
  result "$role reads the used password" whether grep -rq own-password "$role"
  result "$role reads the unused password" whether grep -rq other-password "$role"
done

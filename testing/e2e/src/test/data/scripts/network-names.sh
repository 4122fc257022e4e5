# shellcheck shell=bash
# A cluster network gets the name of a local bridge, and the reverse.
scopes() { docker network ls --filter "name=$1" --format '{{.Scope}}' | sort; }
docker network create "$STACK-local"
exit_code 'cluster network second' skep net create "$STACK-local"
result 'scopes with the bridge first' scopes "$STACK-local"
skep net create "$STACK-cluster"
exit_code 'bridge second' docker network create "$STACK-cluster"
result 'scopes with the bridge second' scopes "$STACK-cluster"

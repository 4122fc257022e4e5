#!/bin/sh
# GET /?WORD counts it, GET / tells how often each was counted.
echo
[ -z "$QUERY_STRING" ] || echo "$QUERY_STRING" >>/data/votes
sort /data/votes | uniq -c | sed 's/^ *//'

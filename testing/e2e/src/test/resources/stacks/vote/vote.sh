#!/bin/sh
# GET /?WORD votes for it.
echo
timeout 5 wget -q -O - "http://queue/?$QUERY_STRING" && echo "$REMOTE_ADDR voted for $QUERY_STRING"

#!/bin/sh
# GET /?WORD votes for it. An empty word would take a vote out of the queue.
word=${QUERY_STRING:-nobody}
echo
timeout 5 wget -q -O - "http://queue/?$word" && echo "$REMOTE_ADDR voted for $word"

#!/bin/sh
# GET /?WORD puts it into the queue, GET / takes one out of it.
echo
mkdir -p /tmp/queue
if [ -n "$QUERY_STRING" ]; then
    echo "$QUERY_STRING" >/tmp/vote.$$
    mv /tmp/vote.$$ "/tmp/queue/$(date +%s).$$"
else
    for vote in /tmp/queue/*; do
        # Two may want the same; one gets it.
        mv "$vote" /tmp/taken.$$ 2>/dev/null && cat /tmp/taken.$$ && break
    done
fi

#!/bin/sh
echo
for agent in $(nslookup tasks.agent | sed -n 's/^Address: //p'); do
    timeout 2 wget -q -O - "http://$agent:9100/"
done | sort

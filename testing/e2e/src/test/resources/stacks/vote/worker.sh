# Carries votes from the queue to the database.
while :; do
    vote=$(timeout 5 wget -q -O - http://queue/)
    if [ -n "$vote" ]; then
        until timeout 5 wget -q -O /dev/null "http://database/?$vote"; do sleep 0.2; done
    else
        sleep 0.2
    fi
done

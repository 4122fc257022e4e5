# Runs build.sh of each new state of the repository, and shows what it said.
httpd -p 8000 -h /www
while sleep 0.2; do
    new=$(git ls-remote git://git/app main | cut -f 1)
    [ -n "$new" ] && [ "$new" != "$(cat /www/built 2>/dev/null)" ] || continue
    rm -rf /tmp/app
    git clone -q git://git/app /tmp/app && (cd /tmp/app && sh build.sh) >/www/index.html 2>&1
    echo "$new" >/www/built
done

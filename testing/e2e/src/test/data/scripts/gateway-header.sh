# shellcheck shell=bash
# The owner's gateway sends Remote-Email to an app whose route has no login.
# own cluster: the header depends on the logins of all routes
mkdir -p www/cgi-bin
cat >www/cgi-bin/index.cgi <<'CGI'
#!/bin/sh
printf 'Content-Type: text/plain\r\n\r\n%s' "${HTTP_REMOTE_EMAIL:-}"
CGI
chmod +x www/cgi-bin/index.cgi
cat >compose.yaml <<'YAML'
services:
  web:
    image: app:1
    command: httpd -f -h /www
    volumes: ["./www:/www:ro"]
    deploy: {labels: {io.skep.proxy.host: wiki.home, io.skep.proxy.port: 80}}
YAML
skep proxy up --lan-domain home
skep stack deploy
await https wiki.home /
result 'header without any login' https wiki.home / -H 'Remote-Email: anna@example.org'
skep proxy route add nas.home "http://$ADDRESS:5000" --login all
await https wiki.home /
result 'header beside a login' https wiki.home / -H 'Remote-Email: anna@example.org'

# shellcheck shell=bash
# A monitor runs skep status. A working webhook app answers its start page with 500.
# own cluster: the exit code covers all apps
mkdir -p www/cgi-bin
cat >www/cgi-bin/index.cgi <<'CGI'
#!/bin/sh
printf 'HTTP/1.0 500 Internal Server Error\r\nContent-Length: 0\r\n\r\n'
CGI
chmod +x www/cgi-bin/index.cgi
echo accepted >www/hook
cat >compose.yaml <<'YAML'
services:
  web:
    image: app:1
    command: httpd -f -h /www
    volumes: ["./www:/www:ro"]
    deploy: {labels: {io.skep.proxy.host: hooks.home, io.skep.proxy.port: 80}}
YAML
skep proxy up --lan-domain home
exit_code deploy skep stack deploy
await https hooks.home /hook
result hook https hooks.home /hook
# A probe's finding is due within 90 seconds.
reported() { api /skep/status | grep hooks.home; }
within 120 reported || true
exit_code status skep status

# Every key of cluster.yaml, in each of its forms. The file is only parsed.
name: home
user: admin
hosts:
  - {address: oak, user: root, role: manager, engine: skep, advertise: 192.168.1.11, labels: {disk: ssd}, daemon: {debug: true}}
  - {address: elm, role: worker, engine: docker, labels: [disk=hdd]}
  - ash
  - {address: pi, role: witness}
# The keys of daemon.json that have keys of their own.
daemon:
  builder: {gc: {enabled: true, defaultKeepStorage: 1GB}}
  default-address-pools: [{base: 172.30.0.0/16, size: 24}]
  default-ulimits: {nofile: {Name: nofile, Soft: 1024, Hard: 2048}}
  proxies: {http-proxy: "http://proxy.example:3128", https-proxy: "http://proxy.example:3128", no-proxy: oak}
  runtimes: {other: {path: /usr/bin/runc, runtimeArgs: [--debug]}}
lan-domain: home
floating-address: 192.168.1.250
volume-policy: pinned
registry: true
proxy:
  http-port: 80
  https-port: 443
  outside-port: 8443
  lan-subnets: [192.168.2.0/24]
  request-log: true
  tunnel: {port: 8480, sources: [127.0.0.1], client-address: x-client}
  routes:
    nas.home: http://192.168.1.60
    router.home: {url: "https://192.168.1.1", access: lan, options: [hsts], tls: public, tls-name: router.example, login: all, login-exempt: lan}
    printer.home: {url: "https://192.168.1.2", tls: unverified, tls-legacy: true, host-header: printer.local, probe: /status}
    old.home: {redirect: nas.home}
  acme:
    email: admin@example.org
    directory: https://ca.example/directory
    ca-certificate: PEM
    dns-provider: rfc2136
    dns-secret: dns
    dns-server: 192.168.1.1:53
    dns-command: /usr/local/bin/dns
    dns-resolver: 192.168.1.1:53
    wildcards: ["*.example.org"]
backup:
  repository: sftp:backup@nas:/skep
  every: 1d
  start: "03:00"
  keep-last: 1
  keep-daily: 7
  keep-weekly: 4
  keep-monthly: 12
  ssh-key-file: key
  known-hosts-file: known_hosts
storage: {hosts: [oak, elm, ash], path: /mnt/skep, brick: /srv/brick}
notifications:
  phone: {type: ntfy, url-file: url, token-file: token, ca-cert-file: ca.pem, delay: 5m}
  mail: {type: smtp, url: "smtp://mail.example", username: skep, password-file: password, from: skep@example.org, to: [admin@example.org]}
updates: {window: "03:00-05:00", timezone: UTC, min-age: 1d, interval: 6h, timeout: 10m}
stacks:
  shop:
    url: https://git.example/shop.git
    branch: main
    path: deploy
    compose-files: [compose.yaml]
    interval: 5m
    timeout: 10m
    safe: true
    username: skep
    token-file: token
    allow-http-token: false
    ca-cert-file: ca.pem
    ssh-key-file: key
    known-hosts-file: known_hosts
    env-file: shop.env
    registry-logins: {registry.example: {username: skep, password-file: password}}
---
name: home
hosts: [{address: oak, role: manager}]
proxy: true
notifications: {mail: {type: smtp, url: "smtp://mail.example", to: admin@example.org}}
stacks: {shop: {url: "https://git.example/shop.git", compose-files: compose.yaml}}
---
name: home
hosts: [{address: oak, role: manager}]
proxy: {tunnel: false}

# Ten mixed machines. README.md lists what to change.
name: home
user: admin

hosts:
  # Three x64 mini PCs. The cluster keeps working without any one of them.
  - {address: oak, role: manager, labels: {disk: ssd}}
  - {address: elm, role: manager, labels: {disk: ssd}}
  - {address: ash, role: manager, labels: {disk: ssd}}
  # Five Raspberry Pis with a 64-bit system. They also run the ARM64 builds.
  - {address: pi-1, user: pi}
  - {address: pi-2, user: pi}
  - {address: pi-3, user: pi}
  - {address: pi-4, user: pi}
  - {address: pi-5, user: pi}
  # An old x64 laptop, and a NAS that keeps its Docker Engine.
  - {address: attic}
  - {address: nas, engine: docker}

lan-domain: home
floating-address: 192.168.1.250
proxy: true
registry: true

storage:
  hosts: [oak, elm, ash]

backup:
  repository: sftp:backup@nas:/srv/skep
  every: 1d
  start: "01:00"
  keep-daily: 14
  keep-monthly: 6

notifications:
  phone: {type: ntfy, url-file: secrets/ntfy-url}
  monitor: {type: heartbeat, url-file: secrets/heartbeat-url}

updates:
  window: Sat,Sun 03:00-05:00
  timezone: UTC
  min-age: 3d

stacks:
  hello:
    <<: &repository
      url: git@git.example.com:home.git
      ssh-key-file: secrets/deploy-key
      known-hosts-file: secrets/known-hosts
    path: stacks/hello
  files:
    <<: *repository
    path: stacks/files
    env-file: secrets/files.env
  db:
    <<: *repository
    path: stacks/db
    env-file: secrets/db.env

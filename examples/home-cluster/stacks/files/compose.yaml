# A WebDAV share at https://files.home. Its volume is shared, so the task can fail over to another node.
services:
  webdav:
    image: rclone/rclone:1.71.0
    entrypoint: [sh, -c]
    command:
      - RCLONE_PASS=$$(cat /run/secrets/password) exec rclone serve webdav /data --addr :8080 --user family
    secrets: [password]
    volumes: [data:/data]
    healthcheck:
      test: nc 127.0.0.1 8080 </dev/null
      interval: 5s
    deploy:
      labels:
        io.skep.proxy.host: files.home
        io.skep.proxy.port: 8080
        io.skep.update: minor
        # No version migrates these files, so an update needs no copy of them.
        io.skep.safe-update: rolling

volumes:
  data:
    labels:
      io.skep.volume: shared

secrets:
  password:
    environment: PASSWORD
